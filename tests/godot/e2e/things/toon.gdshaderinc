uniform vec3 tint;

void fragment() {
	EMISSION = tint;
}
