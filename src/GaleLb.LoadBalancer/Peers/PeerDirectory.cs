using System.Collections.Immutable;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Peers;

/// <summary>
/// The other replicas by address: those in the configuration, members, and others that have introduced themselves. Thread-safe.
/// </summary>
internal sealed class PeerDirectory
{
    /// <summary>Sorted by address. They are few, and looked up for each message.</summary>
    private ImmutableArray<PeerRecord> _records = [];

    public IEnumerable<PeerRecord> All => _records;

    public PeerRecord? Find(string address) => Find(_records, address);

    /// <summary>Returns null for <see cref="MemberId.None"/>, the id of all replicas that have not introduced themselves yet.</summary>
    /// <remarks>A replica with a copy of a member's data directory has its id too. A refused one must not hide the member.</remarks>
    public PeerRecord? Find(MemberId id)
    {
        PeerRecord? refused = null;
        foreach (PeerRecord record in _records)
        {
            if (record.Id != id || id.IsNone)
                continue;
            if (record.Refusal is null)
                return record;
            refused ??= record;
        }

        return refused;
    }

    /// <summary>Whether a replica has said that it only votes.</summary>
    public bool IsWitness(MemberId id) => Find(id)?.Introduction is { Witness: true };

    /// <summary>Replaces the record of <paramref name="address"/> by the result of <paramref name="change"/>.</summary>
    /// <param name="change">May run more than once.</param>
    public PeerRecord Update(string address, Func<PeerRecord, PeerRecord> change)
    {
        PeerRecord? result = null;
        ImmutableInterlocked.Update(ref _records, records =>
        {
            result = change(Find(records, address) ?? new PeerRecord(address));
            return [.. Except(records, address).Append(result).OrderBy(r => r.Address, StringComparer.Ordinal)];
        });
        return result!;
    }

    public void Forget(string address) =>
        ImmutableInterlocked.Update(ref _records, records => [.. Except(records, address)]);

    private static PeerRecord? Find(ImmutableArray<PeerRecord> records, string address)
    {
        foreach (PeerRecord record in records)
        {
            if (record.Address == address)
                return record;
        }

        return null;
    }

    private static IEnumerable<PeerRecord> Except(ImmutableArray<PeerRecord> records, string address) =>
        records.Where(record => record.Address != address);
}
