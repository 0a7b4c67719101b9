using GaleLb.Consensus;
using GaleLb.Platform;
using GaleLb.State.Log;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Peers;

/// <param name="Answer">Null if the replica gave none.</param>
/// <param name="Missing">Why there is no answer, as in "does not answer"; null if there is one.</param>
internal sealed record ReplicaAnswer<T>(Member Replica, T? Answer, string? Missing)
    where T : class;

/// <param name="KernelIndex">The index of the table in the replica's kernel; null if the replica cannot be reached.</param>
internal readonly record struct ReplicaProgress(LogIndex? KernelIndex, bool IsWitness);

/// <summary>Asks all members at once. Those that fail do not keep the others from answering.</summary>
internal sealed class PeerSurvey(IReplica replica, PeerNetwork network, TimeProvider time)
{
    private const string Silent = "does not answer";

    /// <summary>Returns what each member has last reported, without asking it.</summary>
    public Dictionary<MemberId, ReplicaProgress> ReadProgress(ReplicaProgress own) =>
        replica.Status.Membership.Members.Where(member => !member.Vacant).Select(member => member.Id).ToDictionary(
            id => id,
            id => id == replica.Self ? own : new ReplicaProgress(network.KernelIndexOf(id, replica), network.Directory.IsWitness(id)));

    /// <param name="here">Returns the answer of this replica.</param>
    public Task<ReplicaAnswer<T>[]> AskAsync<T>(Func<Task<T>> here, PeerCall<T> there, TimeSpan timeout, CancellationToken cancellation)
        where T : class =>
        AskAllAsync(async self => new ReplicaAnswer<T>(self, await here(), null), _ => there, timeout, cancellation);

    /// <summary>Treats this replica like the others: it is missing if it fails or takes too long.</summary>
    /// <param name="here">Returns the answer of this replica. Its token is cancelled when nobody waits for it any more.</param>
    public Task<ReplicaAnswer<T>[]> AskAlikeAsync<T>(
        Func<CancellationToken, Task<T>> here, PeerCall<T> there, TimeSpan timeout, CancellationToken cancellation)
        where T : class =>
        AskEachAsync(_ => here, _ => there, timeout, cancellation);

    /// <summary>As <see cref="AskAlikeAsync"/>, with another request for each member.</summary>
    public Task<ReplicaAnswer<T>[]> AskEachAsync<T>(
        Func<Member, Func<CancellationToken, Task<T>>> here, Func<Member, PeerCall<T>> there, TimeSpan timeout,
        CancellationToken cancellation)
        where T : class =>
        AskAllAsync(self => AskSelfAsync(self, here(self), timeout, cancellation), there, timeout, cancellation);

    private Task<ReplicaAnswer<T>[]> AskAllAsync<T>(
        Func<Member, Task<ReplicaAnswer<T>>> here, Func<Member, PeerCall<T>> there, TimeSpan timeout, CancellationToken cancellation)
        where T : class =>
        Task.WhenAll(replica.Status.Membership.Members.Where(member => !member.Vacant).Select(member => member.Id == replica.Self
            ? here(member)
            : AskAsync(member, there(member), timeout, cancellation)));

    private async Task<ReplicaAnswer<T>> AskSelfAsync<T>(
        Member self, Func<CancellationToken, Task<T>> here, TimeSpan timeout, CancellationToken cancellation)
        where T : class
    {
        using TimeLimit limit = new(timeout, time, cancellation);
        try
        {
            return new ReplicaAnswer<T>(self, await here(limit.Token).WaitAsync(limit.Token), null);
        }
        catch (Exception error) when (!cancellation.IsCancellationRequested)
        {
            return new ReplicaAnswer<T>(self, null, error is OperationCanceledException ? Silent : $"has failed: {error.Message}");
        }
    }

    private async Task<ReplicaAnswer<T>> AskAsync<T>(Member member, PeerCall<T> call, TimeSpan timeout, CancellationToken cancellation)
        where T : class
    {
        if (network.LinkIfReachable(member.Id) is not { } link)
            return new ReplicaAnswer<T>(member, null, Silent);
        try
        {
            return new ReplicaAnswer<T>(member, await link.CallAsync(call, timeout, time, cancellation), null);
        }
        catch (RpcException error)
        {
            bool hasFailed = error.StatusCode is StatusCode.Aborted or StatusCode.InvalidArgument;
            return new ReplicaAnswer<T>(member, null, hasFailed ? $"has failed: {error.Status.Detail}" : Silent);
        }
    }
}
