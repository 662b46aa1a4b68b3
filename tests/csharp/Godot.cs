// Empty declarations of the parts of Godot's C# API that the addon and its documentation use.
#pragma warning disable
using System;
using System.Collections;
using Godot.Collections;

namespace Godot
{
    public enum Error : long { Ok }
    [Flags] public enum MouseButtonMask : long { Left = 1 }
    public struct Vector2 { }
    public struct Vector3 { }
    public struct Vector4 { }
    public struct Transform3D { }
    public struct Color { }
    public enum Key : long { None }
    public struct Signal { public GodotObject Owner => null; public StringName Name => null; }
    public class SignalAwaiter : System.Runtime.CompilerServices.INotifyCompletion
    {
        public bool IsCompleted => false;
        public SignalAwaiter GetAwaiter() => this;
        public Variant[] GetResult() => null;
        public void OnCompleted(Action continuation) { }
    }
    public class StringName { public static implicit operator StringName(string from) => null; }
    public class NodePath { public static implicit operator NodePath(string from) => null; }
    public class ExportAttribute : Attribute { }
    public class MultiplayerApi { public enum RpcMode : long { Disabled, AnyPeer, Authority } }
    public class RpcAttribute : Attribute
    {
        public RpcAttribute(MultiplayerApi.RpcMode mode = MultiplayerApi.RpcMode.Authority) { }
        public bool CallLocal { get; init; }
    }
    public static class GD
    {
        public static void Print(string what) { }
        public static T Load<T>(string path) where T : class => null;
    }

    public struct Variant
    {
        public T As<T>() => default;
        public string AsString() => null;
        public T[] AsGodotObjectArray<T>() where T : GodotObject => null;
        public static implicit operator Variant(bool from) => default;
        public static implicit operator Variant(int from) => default;
        public static implicit operator Variant(long from) => default;
        public static implicit operator Variant(double from) => default;
        public static implicit operator Variant(string from) => default;
        public static implicit operator Variant(string[] from) => default;
        public static implicit operator Variant(byte[] from) => default;
        public static implicit operator Variant(long[] from) => default;
        public static implicit operator Variant(Color from) => default;
        public static implicit operator Variant(Vector2 from) => default;
        public static implicit operator Variant(Vector3 from) => default;
        public static implicit operator Variant(StringName from) => default;
        public static implicit operator Variant(NodePath from) => default;
        public static implicit operator Variant(Callable from) => default;
        public static implicit operator Variant(GodotObject from) => default;
        public static implicit operator Variant(Collections.Array from) => default;
        public static implicit operator Variant(Dictionary from) => default;
    }

    public struct Callable
    {
        public static Callable From(Action action) => default;
        public static Callable From<T0>(Action<T0> action) => default;
        public static Callable From<T0, T1>(Action<T0, T1> action) => default;
        public static Callable From<T0, T1, T2>(Action<T0, T1, T2> action) => default;
    }

    public class GodotObject
    {
        public Variant Call(StringName method, params Variant[] args) => default;
        public Variant Get(StringName property) => default;
        public void Set(StringName property, Variant value) { }
        public Error Connect(StringName signal, Callable callable, uint flags = 0) => default;
        public void Disconnect(StringName signal, Callable callable) { }
        public SignalAwaiter ToSignal(GodotObject source, StringName signal) => null;
    }

    public static class ClassDB { public static Variant Instantiate(StringName @class) => default; }
    public static class Engine { public static GodotObject GetSingleton(StringName name) => null; }
    public class RefCounted : GodotObject { }
    public class Resource : RefCounted { }
    public class GDScript : Resource
    {
        public Variant New(params Variant[] args) => default;
        public Dictionary GetScriptConstantMap() => null;
    }
    public class MultiplayerPeer : RefCounted { public enum TransferModeEnum : long { Unreliable, UnreliableOrdered, Reliable } }
    public class MultiplayerPeerExtension : MultiplayerPeer { }
    public class InputEvent : RefCounted { }
    public class InputEventMouseMotion : InputEvent { public MouseButtonMask ButtonMask; public Vector2 Position; }

    public class Node : GodotObject
    {
        public Node GetNode(NodePath path) => null;
        public virtual void _Ready() { }
        public virtual void _Input(InputEvent @event) { }
    }

    public class Sprite2D : Node { public Vector2 Position { get; set; } }
    public class Node3D : Node { public Vector3 Position { get; set; } }
    public class Label3D : Node3D { }
    public class StaticBody3D : Node3D { }
    public class XRController3D : Node3D { }
    public class PanelContainer : Node { }
}

namespace Godot.Collections
{
    public class Array : System.Collections.Generic.IEnumerable<Variant>
    {
        public void Add(Variant item) { }
        public System.Collections.Generic.IEnumerator<Variant> GetEnumerator() => null;
        IEnumerator IEnumerable.GetEnumerator() => null;
    }

    public class Array<T> { public static implicit operator Variant(Array<T> from) => default; }
    public class Dictionary { public Variant this[Variant key] { get => default; set { } } }
}
