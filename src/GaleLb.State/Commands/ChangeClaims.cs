using System.Collections.Immutable;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

namespace GaleLb.State.Commands;

/// <summary>The address that a key of a group is to get.</summary>
public sealed record KeyAddress(string Key, IpKey Address);

/// <summary>
/// Releases and assigns addresses of pools for a group, which it creates if necessary. <c>ClaimPlanner</c> has chosen them. If one
/// of them cannot be had any more, nothing changes. Requires state version <see cref="StateVersions.Pools"/>.
/// </summary>
/// <param name="Seen">The last change of the group's addresses that the plan was based on; zero for none.</param>
/// <param name="Request">A hash of the whole request, by which a repeated one is recognized.</param>
public sealed record ChangeClaims(
    string Group, LogIndex Seen, ulong Request, ImmutableArray<IpKey> Released, ImmutableArray<KeyAddress> Assigned)
    : Command(CommandKind.ChangeClaims)
{
    public bool IsEmpty => Released.IsEmpty && Assigned.IsEmpty;

    internal override Command WithoutCircumstances() => new ChangeClaims(Group, LogIndex.Zero, Request, [], []);
}
