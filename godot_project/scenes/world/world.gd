class_name World
extends Node3D
## Everything that the players of a room share.

@onready var card_table: CardTable = $CardTable
@onready var table_tennis: TableTennis = $TableTennis
@onready var tower: Tower = $Tower
@onready var score_board: ScoreBoard = $ScoreBoard
@onready var balls: BallSupply = $Balls/Supply
@onready var whiteboard: Whiteboard = $Whiteboard
@onready var sword_stone: SwordStone = $SwordStone


func _ready() -> void:
	($ScoreBoard/Rebuild as Pressable).pressed.connect(tower.build_again.unbind(1))
