using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Changes;

/// <summary>Makes each kind of change of <see cref="RandomChangeTests"/> once.</summary>
[Trait(ParallelTestFramework.First, "")]
public sealed class FixedChangeTests(ChangeFixture fixture) : ClusterTests(fixture), IClassFixture<ChangeFixture>
{
    /// <summary>
    /// The drain changes the writer, which the restore must keep and which is then renamed and removed. Addresses move while a drained node
    /// has connections, and again while a removed one has.
    /// </summary>
    private static readonly Change[] Steps =
    [
        new(ChangeKind.Backup),
        new(ChangeKind.DrainNode, Machine: 1, Replica: 2),
        new(ChangeKind.MoveAddresses),
        new(ChangeKind.UndrainNode, Machine: 1, Replica: 3),
        new(ChangeKind.Restore, Replica: 2),
        new(ChangeKind.WeightByCommand, Machine: 3, Weight: 50),
        new(ChangeKind.WeightInFile, Machine: 3, Weight: 150, Reloads: true),
        new(ChangeKind.RenameNode, Machine: 2, Replica: 2, Reloads: true),
        new(ChangeKind.RenameService, Service: ServiceKind.L4, Replica: 3),
        new(ChangeKind.NewServicePort),
        new(ChangeKind.NewNodePort, Machine: 2, Replica: 2),
        new(ChangeKind.WrongPort, Replica: 3, Reloads: true),
        new(ChangeKind.WrongPath, Service: ServiceKind.L2),
        new(ChangeKind.RemoveNode, Machine: 2),
        new(ChangeKind.DrainReplica, Service: ServiceKind.L3),
        new(ChangeKind.AddNode, Machine: 2, Reloads: true),
        new(ChangeKind.UndrainReplica),
    ];

    private readonly ChangeFixture _fixture = fixture;

    [RootFact]
    public Task Changes_EachKindOnce_EndOnlyAnnouncedConnections() => ObserveAsync(async () =>
    {
        Steps.Select(step => step.Kind).Should().Contain(Enum.GetValues<ChangeKind>());
        using var run = new ChangeRun(_fixture);
        await run.RunAsync("fixed steps", Steps);
    });
}
