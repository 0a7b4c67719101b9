using System.CommandLine;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Cli.Output;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl status</c>: shows the state of the replica that answers.</summary>
internal static class StatusCommand
{
    public static Command Create(GlobalOptions globals) => globals.Handle(
        new Command("status", "Show a replica: role, log, nodes and data plane"),
        (call, _, cancellation) => call.ShowWithDetailsAsync(
            "status", CliJson.Default.StatusDocument, status => WriteAsync(status, call, cancellation), cancellation));

    private static async Task WriteAsync(StatusDocument status, ApiCall call, CancellationToken cancellation)
    {
        Cell[] holders = await HolderSummary.ReadAsync(call, status, cancellation);
        ReplicaMessages messages = await ReplicaMessages.ReadAsync(call, ReplicaMessages.IdsIn(status), cancellation);
        Write(status, holders, text => messages.Prepare(text, status.Mentions), call);
        foreach ((string label, string text, Tone tone) in FindingText.LabeledLines(messages.Prepare(status.Health)))
        {
            Line(call.Output, label, text, tone);
        }
    }

    private static void Write(StatusDocument status, Cell[] holders, Func<string, string> prepare, ApiCall call)
    {
        RaftDocument raft = status.Raft;
        DataPlaneDocument plane = status.DataPlane;
        TextOutput output = call.Output;
        Line(output, "health", status.Health.Summary, FindingText.ToneOf(status.Health.State));
        WriteIdentity(status.Replica, call);
        if (raft.Members > 0)
        {
            Line(
                output, "replicas", $"{raft.MembersReachable} of {raft.Members} reachable",
                raft.MembersReachable == raft.Members ? Tone.Good : Tone.Attention);
        }

        bool isWitness = status.Replica.Witness;
        Line(output, "role", $"{(isWitness ? "witness, " : "")}{raft.Role}, term {raft.Term}", raft.LeaderContact ? Tone.Good : Tone.Bad);
        if (status.Replica.Drained)
        {
            string undrain = $"galectl cluster undrain {(call.IsBrief ? status.Replica.Address : status.Replica.Id)}";
            output.KeepWhole(undrain);
            Line(output, "drained", $"yes; to put it back into service: {undrain}", Tone.Attention);
        }

        Line(output, "leader", Leader(raft), raft.Leader is not null && raft.LeaderContact ? Tone.Plain : Tone.Bad);
        Line(
            output, "log", $"committed {raft.CommitIndex}, applied {raft.AppliedIndex}{Log(raft.Log)}",
            raft.Log is "" or "complete" ? Tone.Plain : Tone.Bad);
        for (int i = 0; i < holders.Length; i++)
        {
            Line(output, i == 0 ? "addresses" : "", holders[i].Text, holders[i].Tone);
        }

        Line(output, "nodes", Nodes(status.Nodes), status.Nodes.Routable > 0 ? Tone.Good : Tone.Attention);
        Line(
            output, "data plane", isWitness ? "none: a witness only votes" : DataPlane(plane),
            isWitness || plane is { Attached: true, Error: null } ? Tone.Good : Tone.Bad);
        if (!call.IsBrief)
        {
            string digest = call.IsWide ? Quantity.OrDash(plane.TableDigest) : Quantity.Digest(plane.TableDigest);
            Line(output, "table", $"{digest} at index {plane.AppliedIndex}");
        }

        foreach (InterfaceDocument side in plane.Interfaces)
        {
            string name = side.Down ? $"{side.Name} (down)" : side.Name;
            string label = side.Side == "both" ? "both sides" : $"{side.Side} side";
            // The mode is that of XDP. Packets of nodes always pass TC.
            string mode = side is { Side: "private", Mode: "off" } && plane.Attached ? "tc" : side.Mode;
            Line(output, label, $"{name}, {mode}{(side.Reason is { } reason ? $": {prepare(reason)}" : "")}");
        }

        if (!isWitness)
        {
            const string shared = "shared: nodes can run here, and ip address does not list moving addresses";
            Line(output, "machine", plane.SharedMachines ? shared : "not shared");
        }

        if (plane.LocalSources.Count > 0)
        {
            Line(output, "local nodes", $"see connections from {string.Join(", ", plane.LocalSources)}");
        }

        if (plane.UnresolvedNodes.Count > 0)
        {
            int more = plane.UnresolvedCount - plane.UnresolvedNodes.Count;
            Line(output, "unresolved", string.Join(", ", plane.UnresolvedNodes) + (more > 0 ? $" and {more} more" : ""), Tone.Attention);
        }

        if (plane.Error is { } error)
        {
            Line(output, "error", prepare(error), Tone.Bad);
        }

        if (status.Waiting is { } waiting)
        {
            Line(output, "waiting", prepare(waiting), Tone.Attention);
        }
    }

    private static void WriteIdentity(ReplicaDocument replica, ApiCall call)
    {
        string id = call.IsBrief ? "" : $"member {Quantity.OrDash(replica.Id)}, ";
        Line(call.Output, "replica", $"{Quantity.OrDash(replica.Address)}, {id}"
            + $"version {Quantity.OrDash(replica.Version)}, up {Quantity.Milliseconds(replica.UptimeMs)}");
        if (!call.IsBrief)
        {
            Line(call.Output, "cluster", Quantity.OrDash(replica.ClusterId));
        }
    }

    private static string Leader(RaftDocument raft)
    {
        if (raft.Leader is null)
            return "none known";
        string leader = raft.LeaderAddress ?? raft.Leader;
        return raft.LeaderContact ? leader : $"{leader}, not heard from";
    }

    private static string Log(string state) => state switch
    {
        "" => "",
        "complete" => ", complete",
        "in_doubt" => ", in doubt: entries may be lost; this replica does not vote until the others have confirmed its log",
        "incomplete" => ", incomplete: entries are lost; this replica does not vote until the others have sent them",
        _ => ", " + state,
    };

    private static string Nodes(NodeCountsDocument nodes)
    {
        (int Count, string Name)[] others =
        [
            (nodes.Probing, "probing"), (nodes.Draining, "draining"), (nodes.Blacklisted, "blacklisted"),
            (nodes.Down - nodes.DownByRole, "down"), (nodes.DownByRole, "on standby"), (nodes.Suspect, "suspect"),
            (nodes.Failing - nodes.FailingByRole, "failing a check"),
        ];
        return string.Concat(
            others.Where(o => o.Count > 0).Select(o => $", {o.Count} {o.Name}").Prepend($"{nodes.Routable} of {nodes.Total} routable"));
    }

    private static string DataPlane(DataPlaneDocument plane) => plane.Attached ? $"attached, {plane.Mode}" : $"not attached, {plane.Mode}";

    private static void Line(TextOutput output, string name, string value, Tone tone = Tone.Plain)
    {
        const int valueAt = 14;
        output.Write(name.PadRight(valueAt), Tone.Faint);
        output.WriteLines(output.Wrap(value, valueAt), valueAt, tone);
    }
}
