using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests.Campaign;

internal enum MissedChange
{
    None,

    /// <summary>Three voters become five.</summary>
    Growth,

    /// <summary>One of three voters is replaced by a replica on another machine.</summary>
    Move,
}

/// <summary>
/// Changes the members while one replica is down. It returns when all other voters that it knows have stopped. A majority runs then, but
/// only replicas that it does not know can lead.
/// </summary>
/// <param name="until">Lets the storm run until a condition is met. Returns false if that takes too long.</param>
internal sealed class Absence(
    TestCluster cluster, IReadOnlyList<Machine> machines, FaultInjector injector, Func<Func<bool>, Task<bool>> until)
{
    public const int Machines = 5;
    private const int Absent = 2;

    /// <summary>Returns the action that starts the stopped voters again; null if the members did not change in time.</summary>
    public async Task<Func<Task>?> RunAsync(MissedChange change)
    {
        if (!await ChangeToAsync(0, 1, 2, 3, 4) || !await ChangeToAsync(0, 1, Absent))
            return Abandon();
        Func<Task> comeBack = await KillAsync(Absent);
        bool isChanged = change == MissedChange.Growth
            ? await ChangeToAsync(0, 1, Absent, 3, 4)
            : await ChangeToAsync(0, 1, Absent, 3) && await ChangeToAsync(0, Absent, 3);
        Func<Task>? restart = isChanged ? await KillAsync(0, 1) : Abandon();
        await comeBack();
        return restart is null ? null : () =>
        {
            Want(0, 1, 2, 3, 4);
            return restart();
        };
    }

    private Func<Task>? Abandon()
    {
        Want(0, 1, 2, 3, 4);
        return null;
    }

    private async Task<Func<Task>> KillAsync(params int[] numbers) =>
        (await injector.BeginAsync(new Fault(FaultKind.Kill, At: 0, Lasts: null, [.. numbers])))!;

    private void Want(params int[] voters)
    {
        foreach (Machine machine in machines)
            machine.IsMember = voters.Contains(machine.Number);
    }

    /// <summary>Waits until those of the voters that run have exactly these members in their logs.</summary>
    private Task<bool> ChangeToAsync(params int[] voters)
    {
        Want(voters);
        bool IsWanted(Member member) =>
            member is { Role: MemberRole.Voter, Vacant: false } && voters.Select(TestCluster.AddressOf).Contains(member.Address);
        bool AreWanted(Membership membership) => membership.Members.Length == voters.Length && membership.Members.All(IsWanted);
        return until(() => cluster.Running.Where(n => voters.Contains(n.Number)).All(n => AreWanted(n.Replica.Status.Membership)));
    }
}
