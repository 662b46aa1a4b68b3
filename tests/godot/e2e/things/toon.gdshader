shader_type spatial;

// As in VRM's shaders, void fragment() { is in another file.
#include "toon.gdshaderinc"
