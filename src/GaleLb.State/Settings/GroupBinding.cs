using System.Collections.Immutable;
using GaleLb.State.Formats;
using GaleLb.State.Keys;

namespace GaleLb.State.Settings;

/// <summary>Says which controller writes a group. From state version <see cref="StateVersions.GroupBindings"/> on.</summary>
/// <param name="Controller">The identity that all its instances have. That of gale-kube consists of a cluster and a class.</param>
public sealed record GroupBinding(string Group, string Controller)
{
    public const int ControllerLengthMax = 400;

    internal static KeyKind<ImmutableSortedDictionary<string, GroupBinding>> ByGroup { get; } = new MapKind();

    /// <summary>Returns why a text cannot be the identity of a controller; null if it can. It needs no quotes in a shell.</summary>
    public static string? CheckController(string text) =>
        text.Length is > 0 and <= ControllerLengthMax && text.All(IsAllowed)
            ? null
            : $"the identity of a controller has 1 to {ControllerLengthMax} letters, digits, '.', '_', '-', ':' and '/'";

    private static bool IsAllowed(char c) => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-' or ':' or '/';

    private static GroupBinding Fields(scoped ref FieldCodec codec, GroupBinding? value) =>
        new(codec.Text(value?.Group), codec.Text(value?.Controller));

    private sealed class MapKind() : KeyKind<ImmutableSortedDictionary<string, GroupBinding>>(
        static (scoped ref codec, all) => codec.Map(all, GroupRecord.GroupsMax, 2, Fields, one => one.Group, StringComparer.Ordinal))
    {
        internal override bool AreSame(
            ImmutableSortedDictionary<string, GroupBinding> one, ImmutableSortedDictionary<string, GroupBinding> other) =>
            one.Values.SequenceEqual(other.Values);
    }
}
