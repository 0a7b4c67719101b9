using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Changes;

internal enum ChangeKind
{
    AddNode,
    RemoveNode,
    RenameNode,
    RenameService,
    WeightInFile,
    WeightByCommand,
    DrainNode,
    UndrainNode,
    Backup,
    Restore,
    MoveAddresses,
    DrainReplica,
    UndrainReplica,
    NewServicePort,
    NewNodePort,
    WrongPort,
    WrongPath,
}

/// <summary>One step of an operator. Each kind uses only the values that concern it.</summary>
/// <param name="Replica">The replica that gets the requests.</param>
/// <param name="Reloads">Whether an edited file is reloaded instead of applied.</param>
internal sealed record Change(
    ChangeKind Kind, int Machine = 1, ServiceKind Service = ServiceKind.L4, int Weight = 100, int Replica = 1, bool Reloads = false)
{
    public static Change Draw(Random random) => new(
        random.GetItems(Enum.GetValues<ChangeKind>(), 1)[0], 1 + random.Next(DefinedNode.Registered),
        random.GetItems(Enum.GetValues<ServiceKind>(), 1)[0], random.Next(40, 200), 1 + random.Next(Topology.Replicas),
        random.Next(2) == 0);

    /// <summary>Returns the step in the form that a fixed case takes.</summary>
    public override string ToString() =>
        $"new(ChangeKind.{Kind}, {Machine}, ServiceKind.{Service}, {Weight}, {Replica}{(Reloads ? ", Reloads: true" : "")})";
}
