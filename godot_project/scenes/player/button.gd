class_name PushButton
extends Pressable
## A round button with a caption, which is its [member Pressable.hint].

@onready var _caption: Label3D = $Caption


func _ready() -> void:
	pressed.connect(func(_hand: Node3D) -> void: Sounds.play(&"click", global_position))


func _process(_delta: float) -> void:
	_caption.text = hint
	_caption.modulate = Color("ffd27f") if is_pointed_at() else Color.WHITE
