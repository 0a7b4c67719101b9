using System.Globalization;
using System.Net;
using GaleLb.Consensus;
using GaleLb.Platform;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Peers;

/// <summary>What a caller says about itself in a header, which the replica port can read before it refuses the call.</summary>
/// <param name="Called">The member that the caller's log has at the called address.</param>
/// <param name="Address">The caller's own address.</param>
/// <param name="End">The end of the caller's log.</param>
internal sealed record MemberClaim(MemberId Called, string Address, LogEnd End)
{
    public const string Header = "galelb-claim";

    /// <summary>Returns null for anything but the result of <see cref="ToString"/>.</summary>
    public static MemberClaim? Parse(string? text)
    {
        if (text?.Split(' ') is not [var id, var address, var index, var term])
            return null;
        if (!MemberId.TryParse(id, out MemberId called) || !IPEndPoint.TryParse(address, out IPEndPoint? caller))
            return null;
        return Number(index) is { } lastIndex && Number(term) is { } lastTerm
            ? new MemberClaim(called, caller.ToString(), new LogEnd(new LogIndex(lastIndex), new Term(lastTerm)))
            : null;
    }

    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{Called} {Address} {End.Index.Value} {End.Term.Value}");

    private static ulong? Number(string text) =>
        ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong number) ? number : null;
}

/// <summary>
/// Callers that the replica port has refused lately, and what they claim. Nothing proves that, so it only changes advice, and never gives
/// access. Thread-safe.
/// </summary>
internal sealed class UnknownMembers(TimeProvider time)
{
    private const int CallersMax = 8;

    /// <summary>A refused replica calls again every second.</summary>
    private static readonly TimeSpan Memory = TimeSpan.FromSeconds(5);

    /// <summary>Locked by itself.</summary>
    private readonly List<(MemberClaim Claim, long At)> _calls = [];

    public void Add(MemberClaim claim)
    {
        lock (_calls)
        {
            _calls.RemoveAll(call => call.Claim.Address == claim.Address || IsOld(call.At));
            if (_calls.Count < CallersMax)
                _calls.Add((claim, time.GetTimestamp()));
        }
    }

    /// <summary>The addresses of those that claim nothing, as a new replica does.</summary>
    public IEnumerable<string> Newcomers => ClaimsTo(MemberId.None).Select(claim => claim.Address);

    /// <summary>The addresses of those that know this replica as a member, and have a newer log.</summary>
    public string[] Ahead(ReplicaStatus own) =>
        [.. ClaimsTo(own.Self).Where(claim => claim.End.IsNewerThan(own.End)).Select(claim => claim.Address)];

    /// <summary>
    /// The addresses of those that know this replica as a member, while it is the only voter by its log. Both sides can then elect leaders,
    /// so the ends of their logs say nothing.
    /// </summary>
    public string[] BesideSingleVoter(ReplicaStatus own) =>
        own.Membership.Voters.Length == 1 ? [.. ClaimsTo(own.Self).Select(claim => claim.Address).Order(NaturalOrder.Instance)] : [];

    private MemberClaim[] ClaimsTo(MemberId self)
    {
        lock (_calls)
            return [.. _calls.Where(call => !IsOld(call.At) && call.Claim.Called == self).Select(call => call.Claim)];
    }

    private bool IsOld(long at) => time.GetElapsedTime(at) > Memory;
}
