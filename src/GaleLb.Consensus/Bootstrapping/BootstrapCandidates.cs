using System.Collections.Immutable;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Bootstrapping;

/// <summary>The replicas that have introduced themselves, and whether enough of them can bootstrap a cluster.</summary>
internal sealed class BootstrapCandidates(MemberId self, string ownAddress, IEnumerable<string> addresses, bool joinsOnly)
{
    private readonly SortedDictionary<string, PeerIntroduction> _heard = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, (string Reason, TimeSpan At)> _refusals = new(StringComparer.Ordinal);

    /// <summary>The configured addresses, sorted.</summary>
    public ImmutableArray<string> Addresses { get; } = [.. addresses.Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)];

    private string Add => $"`galectl cluster add {ownAddress}`";

    private int Majority => (Addresses.Length / 2) + 1;

    /// <summary>A replica that already belongs to a cluster; null if none is known.</summary>
    public PeerIntroduction? Member
    {
        get
        {
            foreach (PeerIntroduction peer in _heard.Values)
            {
                if (!peer.Empty)
                    return peer;
            }

            return null;
        }
    }

    /// <summary>All replicas that have a log.</summary>
    public IEnumerable<PeerIntroduction> Members => _heard.Values.Where(peer => !peer.Empty && peer.Id != self);

    public bool IsRefused => _refusals.Count > 0;

    public void Take(PeerIntroduction peer)
    {
        _refusals.Remove(peer.Address);
        if (peer.Id != self || peer.Address != ownAddress)
            _heard[peer.Address] = peer;
    }

    public void TakeRefusal(string address, string reason, TimeSpan now)
    {
        if (Addresses.Contains(address, StringComparer.Ordinal))
            _refusals[address] = (reason, now);
    }

    public void ForgetRefusals(TimeSpan before)
    {
        foreach (string address in _refusals.Where(refusal => refusal.Value.At < before).Select(refusal => refusal.Key).ToArray())
            _refusals.Remove(address);
    }

    public bool Agrees(PeerIntroduction peer) => Addresses.SequenceEqual(peer.Peers.Order(StringComparer.Ordinal), StringComparer.Ordinal);

    /// <summary>
    /// Returns why this replica cannot bootstrap a cluster, as a message. Returns null if a majority of the configured replicas is empty
    /// and has the same list, and none of them may belong to a cluster.
    /// </summary>
    public string? Obstacle()
    {
        if (!Addresses.Contains(ownAddress, StringComparer.Ordinal))
            return $"its own address {ownAddress} is not in the list of addresses: waits to be added to a cluster (`galectl cluster add`)";
        if (Member is { } member)
            return $"the replica at {member.Address} belongs to a cluster: waits to be added to it ({Add})";
        if (Copied() is { } copied)
            return copied;
        if (IsRefused)
        {
            return $"{_refusals.Values.First().Reason}. It may belong to a cluster, so this replica creates none. To join, correct any "
                + $"certificates, and run on a member: {Add}. For a new cluster, give all replicas the same addresses and authority";
        }
        if (joinsOnly)
            return $"has join_only, so it creates no cluster: waits to be added to one ({Add})";
        ImmutableArray<PeerIntroduction?> candidates = Candidates();
        int present = candidates.Count(s => s is not null);
        if (present >= Majority)
            return null;
        // The members of a cluster may be down, or behind a firewall.
        string stranger = _heard.Count == 0
            ? $"; if they already belong to a cluster, add this replica to it ({Add})"
            : "";
        return $"{present} of {Addresses.Length} listed replicas are present and agree, {Majority} are needed: waits for "
            + $"{Absent(candidates)}{stranger}";
    }

    /// <summary>
    /// Returns the future member for each configured address, including this replica. Null if no empty replica with the same list is known
    /// there.
    /// </summary>
    public ImmutableArray<PeerIntroduction?> Candidates()
    {
        var candidates = ImmutableArray.CreateBuilder<PeerIntroduction?>(Addresses.Length);
        foreach (string address in Addresses)
        {
            if (address == ownAddress)
                candidates.Add(new PeerIntroduction(self, ownAddress, Empty: true, Addresses));
            else if (_heard.GetValueOrDefault(address) is { Empty: true, Id.IsNone: false } peer && Agrees(peer))
                candidates.Add(peer);
            else
                candidates.Add(null);
        }

        return candidates.MoveToImmutable();
    }

    public static bool IsComplete(ImmutableArray<PeerIntroduction?> candidates) => !candidates.Contains(null);

    public string Absent(ImmutableArray<PeerIntroduction?> candidates)
    {
        List<string> absent = [];
        for (int i = 0; i < candidates.Length; i++)
        {
            if (candidates[i] is not null)
                continue;
            absent.Add(_heard.GetValueOrDefault(Addresses[i]) switch
            {
                { Peers.IsEmpty: true } => $"{Addresses[i]} (it has join_only)",
                { } peer when !Agrees(peer) => $"{Addresses[i]} (its list differs: {string.Join(", ", peer.Peers)})",
                _ => Addresses[i],
            });
        }

        return string.Join(", ", absent);
    }

    /// <summary>
    /// Detects two replicas with the same id. This happens if a data directory was copied, and their votes would be counted twice.
    /// </summary>
    private string? Copied()
    {
        SortedDictionary<MemberId, string> holders = new() { [self] = ownAddress };
        foreach (PeerIntroduction peer in _heard.Values)
        {
            if (!holders.TryAdd(peer.Id, peer.Address))
            {
                return $"the replicas at {holders[peer.Id]} and {peer.Address} have the same member id '{peer.Id}': a data directory was "
                    + "copied; move the directory of one of them aside";
            }
        }

        return null;
    }
}
