shader_type spatial;
// A glowing whirl inside the portal's ring.
render_mode unshaded, cull_disabled;

uniform vec3 glow : source_color = vec3(0.3, 0.6, 1.0);

void fragment() {
	vec2 place = UV * 2.0 - 1.0;
	float radius = length(place);
	float whirl = 0.5 + 0.5 * sin(atan(place.y, place.x) * 3.0 + radius * 11.0 - TIME * 2.0);
	ALBEDO = glow * (0.25 + whirl * radius + 1.5 * pow(radius, 8.0));
	ALPHA = radius < 1.0 ? 0.85 : 0.0;
}
