using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Formats;
using GaleLb.State.Keys;
using GaleLb.State.Log;

namespace GaleLb.State.Access;

/// <summary>A replica that the leader adds as soon as it answers, as if a file with auto_join listed it.</summary>
/// <param name="Address">As "ip:port".</param>
/// <param name="Replaces">The member whose place it takes; none if the cluster grows.</param>
/// <param name="Source">Its NAT source address, which no other machine may choose meanwhile; null if it is not known.</param>
public sealed record Invitation(string Address, MemberId Replaces, IPAddress? Source)
{
    public const int CountMax = 64;

    internal static KeyKind<ImmutableArray<Invitation>> List { get; } = new ListKind<Invitation>(new(Fields), CountMax);

    internal static Invitation Fields(scoped ref FieldCodec codec, Invitation? value) =>
        new(codec.Text(value?.Address), codec.Member(value?.Replaces), codec.OptionalAddress(value?.Source));
}
