shader_type spatial;
// Mown grass around the round stone floor on which the tower stands.

uniform vec3 light_grass : source_color = vec3(0.4, 0.6, 0.3);
uniform vec3 dark_grass : source_color = vec3(0.31, 0.5, 0.25);
uniform vec3 stone : source_color = vec3(0.75, 0.7, 0.66);
uniform float floor_radius = 2.6;
uniform float ring_width = 0.52;

varying vec2 meters;

float random(vec2 cell) {
	vec2 spread = fract(cell * vec2(0.618, 0.414)) + vec2(1.3, 2.9);
	return fract(spread.x * spread.y * 61.0);
}

void vertex() {
	meters = VERTEX.xz;
}

void fragment() {
	float from_middle = length(meters);
	float ring = floor(from_middle / ring_width);
	float slabs = max(ring * 6.0, 1.0);
	float along = (atan(meters.y, meters.x) / TAU + 0.5) * slabs;
	float slab = random(vec2(ring, floor(along)));
	float to_edge = min(abs(fract(along) - 0.5) * -2.0 + 1.0, 1.0) * from_middle * TAU / slabs / 2.0;
	float to_ring = (0.5 - abs(fract(from_middle / ring_width) - 0.5)) * ring_width;
	float gap = smoothstep(0.006, 0.02, min(ring > 0.0 ? to_edge : 1.0, to_ring));
	vec3 paved = stone * mix(0.8, 1.05, slab) * mix(0.55, 1.0, gap);
	vec3 grass = mix(dark_grass, light_grass, step(0.5, fract(meters.x / 2.4)));
	ALBEDO = mix(paved, grass, smoothstep(floor_radius, floor_radius + 0.02, from_middle));
	ROUGHNESS = 0.95;
	SPECULAR = 0.2;
}
