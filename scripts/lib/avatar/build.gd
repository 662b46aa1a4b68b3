extends SceneTree
## Saves the default avatar to the file that follows "--" on the command line.

const Bones := preload("bones.gd")
const Face := preload("face.gd")
const Figure := preload("figure.gd")
const Palette := preload("palette.gd")


func _init() -> void:
	var model := _assemble()
	var scene := PackedScene.new()
	scene.pack(model)
	model.free()
	# Godot gives nodes and resources random IDs, which would change the file on every run.
	scene.resource_scene_unique_id = "scene"
	var bundle := scene._bundled
	bundle.node_ids = PackedInt32Array(range(1, bundle.node_count + 1))
	scene._bundled = bundle
	quit(ResourceSaver.save(scene, OS.get_cmdline_user_args()[0], ResourceSaver.FLAG_COMPRESS))


func _assemble() -> Node3D:
	var model := Node3D.new()
	model.name = "DefaultModel"
	var skeleton := Bones.build()
	model.add_child(skeleton, true)
	skeleton.owner = model
	var skin := skeleton.create_skin_from_rest_transforms()
	skin.resource_scene_unique_id = "skin"
	var material := Palette.material()
	var meshes := {
		"Body": Figure.new(skeleton).build(material),
		"Face": Face.new(skeleton).build(material),
	}
	for name: String in meshes:
		var part := MeshInstance3D.new()
		part.name = name
		part.mesh = meshes[name]
		part.mesh.resource_scene_unique_id = name
		part.skin = skin
		part.skeleton = ^".."
		if name == "Face":
			part.cast_shadow = GeometryInstance3D.SHADOW_CASTING_SETTING_OFF
		skeleton.add_child(part)
		part.owner = model
	return model
