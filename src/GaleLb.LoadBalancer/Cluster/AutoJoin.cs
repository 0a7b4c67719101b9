using GaleLb.Consensus;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Platform;
using GaleLb.Rpc.Security;
using GaleLb.Rpc.V1;
using GaleLb.State.Commands;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>Makes the requests that <see cref="JoinPolicy"/> asks for, as an operator would, and notices its own removal.</summary>
/// <param name="invited">Null if the file lists the replicas.</param>
internal sealed class AutoJoin(
    IReplica replica, PeerNetwork network, MembershipService members, FileOnDisk file, InvitedReplicas? invited, TlsIdentity? tls,
    TimeProvider time, ILogger<AutoJoin> log) : PeriodicWork(TimeSpan.FromSeconds(1), time, log)
{
    /// <summary>So many rounds in a row must see the same. That outlasts an introduction, which counts for two seconds.</summary>
    private const int JoinRounds = 4, RemovalRounds = 10;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);

    private readonly TaskCompletionSource _removed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly string _dataDirectory = file.Options.Quorum.DataDirectory;
    private (Join? Join, int Rounds) _seen;
    private int _removalRounds;
    private string? _lastLogged;

    /// <summary>Completes when this replica has to give up its log, and start again as an empty one.</summary>
    public Task Removed => _removed.Task;

    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        if (tls?.Change?.AcceptsPlain == true)
            return;
        ReplicaStatus status = replica.Status;
        network.Listed = invited?.List(status.Membership) ?? [.. file.Options.Quorum.Addresses.Select(entry => entry.ToString())];
        // A leader answers only those that it lists or has as members.
        PeerRecord[] answering = [.. network.Directory.All.Where(peer => network.IsReachable(peer) && !peer.HasCallFailed)];
        IEnumerable<Introduction> heard = answering.Select(peer => peer.Introduction).OfType<Introduction>();
        _removalRounds = JoinPolicy.IsRemoved(status, heard.Where(theirs => !network.HasAnotherLog(theirs))) ? _removalRounds + 1 : 0;
        if (_removalRounds >= RemovalRounds)
            _removed.TrySetResult();

        if (invited is not null)
        {
            await invited.EndAsync(status, answering, stop);
            SoleMemberMark.Set(_dataDirectory, isSole: status.Membership.Members.Length == 1);
        }

        Join? next = JoinPolicy.Next(status, network.Listed, answering, invited?.Invitations);
        _seen = (next, next == _seen.Join ? _seen.Rounds + 1 : 1);
        if (next is null || _seen.Rounds < JoinRounds)
            return;
        _seen = default;
        if (invited is not null && !await invited.KeepListedAsync(next, stop))
            return;
        if (next.Replaced is null || await RequestAsync(next, new() { Expel = new() { MemberId = next.Replaced.Id.Value } }, stop))
            await RequestAsync(next, new() { Admit = new() { Address = next.Address } }, stop);
    }

    /// <summary>A request is not passed on, because the next leader may know better.</summary>
    private async Task<bool> RequestAsync(Join join, MembersRequest request, CancellationToken stop)
    {
        using TimeLimit limit = new(RequestTimeout, Time, stop);
        request.Origin = "auto_join";
        ProposalResult result = await members.CarryOutAsync(request, limit.Token);
        CommandAnswer? answer = result.Outcome == ProposalOutcome.Committed ? CommandAnswerCodec.Decode(result.Answer.Span) : null;
        string outcome = answer?.Message ?? "the change of members was not confirmed, and will be tried again";
        if (outcome != _lastLogged)
            Log.LogWarning("auto_join for the empty replica at {Address}: {Outcome}", join.Address, _lastLogged = outcome);
        return answer is { IsOk: true };
    }
}
