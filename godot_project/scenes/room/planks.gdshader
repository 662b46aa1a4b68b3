shader_type spatial;
// A floor of planks, each with a different tint.

uniform vec3 light_wood : source_color = vec3(0.52, 0.33, 0.2);
uniform vec3 dark_wood : source_color = vec3(0.34, 0.2, 0.12);
uniform float plank_width = 0.16;
uniform float plank_length = 1.7;

varying vec2 floor_meters;

float random(vec2 cell) {
	vec2 spread = fract(cell * vec2(0.618, 0.414)) + vec2(1.3, 2.9);
	return fract(spread.x * spread.y * 61.0);
}

void vertex() {
	floor_meters = (MODEL_MATRIX * vec4(VERTEX, 1.0)).xz;
}

void fragment() {
	float row = floor(floor_meters.y / plank_width);
	float along = floor_meters.x / plank_length + random(vec2(row, 7.0));
	vec2 plank = vec2(floor(along), row);
	vec2 inside = vec2(fract(along) * plank_length, fract(floor_meters.y / plank_width) * plank_width);
	vec2 edge = min(inside, vec2(plank_length, plank_width) - inside);
	float gap = smoothstep(0.0, 0.006, min(edge.x, edge.y));
	float grain = sin(floor_meters.y * 260.0 + sin(floor_meters.x * 5.0 + random(plank) * 40.0) * 3.0) * 0.5 + 0.5;
	float tint = random(plank) * 0.8 + grain * 0.2;
	ALBEDO = mix(dark_wood, light_wood, tint) * mix(0.35, 1.0, gap);
	ROUGHNESS = mix(0.9, 0.42 + 0.2 * tint, gap);
}
