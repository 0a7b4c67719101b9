using System.Collections.Frozen;
using DotNext.IO;
using DotNext.Net.Cluster.Consensus.Raft.Membership;
using GaleLb.Consensus.Log;
using GaleLb.State.Log;

namespace GaleLb.Consensus;

/// <summary>
/// The members of the cluster in the form that DotNext changes. It changes one member and writes the result as a log entry.
/// </summary>
internal sealed class ClusterMembers(Membership membership) : IClusterConfiguration<Member>
{
    private readonly byte[] _bytes = MembershipCodec.Encode(membership);

    public IReadOnlySet<Member> Members { get; } = membership.Members.ToFrozenSet();

    public bool IsReusable => true;

    public long? Length => _bytes.Length;

    /// <summary>Adds a member, or gives it another role.</summary>
    public IClusterConfiguration<Member> Add(Member address) =>
        membership.Members.Any(m => m == address || (m.Id == address.Id) != (m.Address == address.Address))
            ? this
            : new ClusterMembers(membership.With(address));

    public IClusterConfiguration<Member> Remove(Member address) =>
        membership.Find(address.Id) is not null ? new ClusterMembers(membership.Without(address.Id)) : this;

    public ValueTask WriteToAsync<TWriter>(TWriter writer, CancellationToken token)
        where TWriter : IAsyncBinaryWriter => writer.Invoke(_bytes, token);

    public bool TryGetMemory(out ReadOnlyMemory<byte> memory)
    {
        memory = _bytes;
        return true;
    }
}

/// <summary>
/// Reads the newest membership from the log. Nothing is saved here, because entries and snapshots contain the membership.
/// </summary>
internal sealed class MembershipInLog(DurableLog log) : IClusterConfigurationStorage<Member>
{
    /// <summary>Never raised, because the replica follows the log itself.</summary>
    public event Func<IClusterConfiguration<Member>, CancellationToken, ValueTask>? ConfigurationChanged
    {
        add { }
        remove { }
    }

    public ValueTask<IClusterConfiguration<Member>> LoadConfigurationAsync(CancellationToken token = default) =>
        ValueTask.FromResult<IClusterConfiguration<Member>>(new ClusterMembers(log.Members.Membership));

    ValueTask<(IDataTransferObject Configuration, long Version)> IClusterConfigurationStorage.LoadConfigurationAsync(
        CancellationToken token) =>
        ValueTask.FromResult<(IDataTransferObject, long)>((new ClusterMembers(log.Members.Membership), 0));

    ValueTask<bool> IClusterConfigurationStorage.SaveConfigurationAsync<TConfiguration>(
        TConfiguration configuration, long configurationVersion, CancellationToken token) =>
        ValueTask.FromResult(true);

    public void Dispose()
    {
        // The log belongs to the replica.
    }
}
