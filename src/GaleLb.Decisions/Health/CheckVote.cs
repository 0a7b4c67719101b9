using System.Collections.Immutable;
using System.Net;

namespace GaleLb.Decisions.Health;

/// <summary>What one replica has found at one address of a static node.</summary>
/// <param name="IsAtSecond">Whether that is the node's second address. The result then has a <see cref="Heartbeat.Second"/>.</param>
internal readonly record struct CheckVote(string Replica, Heartbeat Result, bool IsAtSecond = false)
{
    public ulong ChecksIndex => Result.ChecksIndex ?? 0;

    public IPAddress Address => IsAtSecond ? Result.Second!.Address : Result.Description.Address;

    public ImmutableArray<string> NotServing => IsAtSecond ? Result.Second!.NotServing : Result.NotServing;

    public bool Fails(string service) => NotServing.BinarySearch(service, StringComparer.Ordinal) >= 0;

    public bool IsSilent(string service) => (IsAtSecond ? Result.SecondSilent : Result.Silent).Contains(service);

    /// <summary>Whether the result may be the replica's own fault. An answer at the second address always counts.</summary>
    public bool IsInDoubt(string service) => Result.Unreached.Contains(service) && (!IsAtSecond || IsSilent(service));

    /// <summary>Whether the service passes, and its last check got an answer.</summary>
    public bool Reaches(string service) => !Fails(service) && !IsSilent(service) && !IsInDoubt(service);

    /// <summary>Returns the votes of the replicas that forward packets, or all if none does. No client depends on the others.</summary>
    public static CheckVote[] OfForwarders(CheckVote[] votes) => Prefer(votes, vote => !vote.Result.ForwardsNothing);

    /// <summary>Returns the votes that decide about a service. A replica that is in doubt has no vote, unless all are.</summary>
    public static CheckVote[] Voters(CheckVote[] votes, string service) => OfForwarders(Prefer(votes, vote => !vote.IsInDoubt(service)));

    private static CheckVote[] Prefer(CheckVote[] votes, Predicate<CheckVote> isPreferred) =>
        Array.FindAll(votes, isPreferred) is { Length: > 0 } preferred ? preferred : votes;
}
