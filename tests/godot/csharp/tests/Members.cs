using System;
using System.Linq;
using System.Reflection;
using Godot;
using Expression = System.Linq.Expressions.Expression;

/// <summary>
/// Reads every property of the addon's C# classes, writes their typed arrays, calls their getters that
/// need no argument, and connects and disconnects their events. A wrong name or type throws, or prints
/// an error.
/// </summary>
public partial class Members : RefCounted
{
    private const BindingFlags Public = BindingFlags.Public | BindingFlags.Instance | BindingFlags.Static | BindingFlags.DeclaredOnly;

    /// <returns>The number of members that were used.</returns>
    public int UseAll(Node avatarsNode)
    {
        var avatar = new SyncedAvatar(avatarsNode).GetAvatar();
        object[] existing =
        [
            avatar, avatar.Synced, avatar.Voice, SyncedSession.Debug, SyncedSession.Lan,
            SyncedSession.Moderation, SyncedSession.Replay, SyncedSession.Voice,
        ];
        var used = Use(typeof(SyncedSession), null) + existing.Sum(it => Use(it.GetType(), it));
        foreach (var type in typeof(SyncedSession).Assembly.GetTypes())
        {
            if (type.GetProperty("Native") is { } native && type.GetConstructor([]) is { } constructor)
            {
                var wrapper = constructor.Invoke([]);
                used += Use(type, wrapper) + WriteArrays(type, wrapper);
                (native.GetValue(wrapper) as Node)?.Free();
            }
        }
        return used;
    }

    /// <returns>The name of the part that a hit shape has after it was made a left hand.</returns>
    public string MakeLeftHand(AnimatableBody3D shape) =>
        new SyncedAvatarHitShape(shape) { Part = SyncedAvatarHitShape.PartEnum.LeftHand }.Part.ToString();

    // Godot silently ignores an array that has the wrong element type.
    private static int WriteArrays(Type type, object wrapper)
    {
        var arrays = type.GetProperties(Public).Where(it => it.CanWrite && it.PropertyType.Name == "Array`1").ToArray();
        foreach (var property in arrays)
        {
            var array = Activator.CreateInstance(property.PropertyType);
            property.PropertyType.GetMethod("Resize").Invoke(array, [1]);
            property.SetValue(wrapper, array);
            if (!property.PropertyType.GetProperty("Count").GetValue(property.GetValue(wrapper)).Equals(1))
            {
                throw new InvalidOperationException($"{type.Name}.{property.Name} was not written");
            }
        }
        return arrays.Length;
    }

    private static int Use(Type type, object wrapper)
    {
        var properties = type.GetProperties(Public);
        foreach (var property in properties)
        {
            property.GetValue(wrapper);
        }
        var getters = type.GetMethods(Public).Where(IsGetter).ToArray();
        foreach (var getter in getters)
        {
            getter.Invoke(wrapper, getter.GetParameters().Select(it => it.DefaultValue).ToArray());
        }
        var events = type.GetEvents(Public);
        foreach (var signal in events)
        {
            var parameters = signal.EventHandlerType.GenericTypeArguments.Select(Expression.Parameter);
            var handler = Expression.Lambda(signal.EventHandlerType, Expression.Empty(), parameters).Compile();
            signal.AddEventHandler(wrapper, handler);
            signal.RemoveEventHandler(wrapper, handler);
        }
        return properties.Length + getters.Length + events.Length;
    }

    private static bool IsGetter(MethodInfo method) =>
        (method.Name.StartsWith("Get") || method.Name.StartsWith("Is")) && method.GetParameters().All(it => it.IsOptional);
}
