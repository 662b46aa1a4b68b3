shader_type spatial;
// A painted crate made of boards in a frame.

uniform vec3 paint : source_color = vec3(0.8, 0.6, 0.4);
uniform float half_size = 0.125;

varying vec3 place;
varying vec3 side;

void vertex() {
	place = VERTEX / half_size;
	side = abs(NORMAL);
}

void fragment() {
	// Across the face: x and y, from -1 to 1.
	vec2 face = side.x > 0.5 ? place.zy : side.y > 0.5 ? place.xz : place.xy;
	float to_edge = 1.0 - max(abs(face.x), abs(face.y));
	float frame = 1.0 - smoothstep(0.2, 0.22, to_edge);
	float gap = smoothstep(0.0, 0.05, abs(fract(face.y * 2.0 + 0.5) - 0.5) * 0.5);
	float inside = mix(0.45, 0.82, gap);
	float groove = smoothstep(0.0, 0.03, abs(to_edge - 0.21));
	ALBEDO = paint * mix(inside, 1.0, frame) * mix(0.5, 1.0, groove);
	ROUGHNESS = 0.7;
}
