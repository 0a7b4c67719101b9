using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests.Campaign;

/// <summary>Changes the members of the cluster to those that a storm wants, one at a time.</summary>
internal sealed class Administrator(TestCluster cluster, IReadOnlyList<Machine> machines)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    private Task _changing = Task.CompletedTask;

    /// <summary>Begins the next change if one is due and none is running.</summary>
    public void Act()
    {
        if (_changing.IsCompleted && cluster.Running.FirstOrDefault(n => n.Replica.IsLeading) is { } leader
            && Next(leader.Replica.Status.Membership) is not null)
        {
            _changing = ChangeAsync(leader);
        }
    }

    /// <summary>Returns the members after the next change; null if they are as wanted.</summary>
    public Membership? Next(Membership present)
    {
        foreach (TestCluster.Node node in cluster.Running)
        {
            string address = TestCluster.AddressOf(node.Number);
            bool isWanted = machines[node.Number].IsMember;
            // The leader has to have a member for this replica first; a placeholder is replaced without an administrator.
            if (present.Find(address) is { Vacant: false } member && (member.Id != node.Replica.Self || !isWanted))
                return present.Voters.Length > 1 ? present.Without(member.Id) : null;
            if (isWanted && present.Find(address) is null)
                return present.With(new Member(node.Replica.Self, address, MemberRole.Learner));
        }

        return null;
    }

    private async Task ChangeAsync(TestCluster.Node leader)
    {
        try
        {
            await leader.Replica.ChangeMembershipAsync(present => Next(present) ?? present, CancellationToken.None).WaitAsync(Patience);
        }
        catch (Exception e) when (e is TimeoutException or OperationCanceledException or ObjectDisposedException)
        {
            // The leader was lost. The next one is asked later.
        }
    }
}
