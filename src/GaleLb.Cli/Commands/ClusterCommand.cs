using System.CommandLine;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Cli.Output;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl cluster</c>: shows the replicas of a cluster.</summary>
internal static class ClusterCommand
{
    public static Command Create(GlobalOptions globals) => globals.Handle(
        new Command("cluster", "Show the replicas, or add and remove members"),
        (call, _, cancellation) =>
            call.ShowAsync("cluster", CliJson.Default.ClusterDocument, document => Write(document, call), cancellation));

    private static IEnumerable<MemberDocument> MembersOf(ClusterDocument cluster) => cluster.Members.ByAddress(m => m.Address);

    private static Cell Reachable(MemberDocument member) => member.Reachable ? new Cell("yes", Tone.Good) : new Cell("no", Tone.Bad);

    private static Cell Role(MemberDocument member) => member switch
    {
        { Vacant: true } => new Cell(member.Role + ", vacant", Tone.Attention),
        { Witness: true } => new Cell(member.Role + ", witness"),
        { Drained: true } => new Cell(member.Role + ", drained", Tone.Attention),
        _ => new Cell(member.Role),
    };

    private static void WriteBrief(ClusterDocument cluster, TextOutput output)
    {
        TextTable table = new("ADDRESS", "ROLE", "REACHABLE", "#APPLIED", "VERSION");
        foreach (MemberDocument m in MembersOf(cluster))
        {
            table.Add(m.Address, Role(m), Reachable(m), Quantity.Number(m.AppliedIndex), Quantity.OrDash(m.Version));
        }

        table.WriteFitted(output);
    }

    private static void WriteInFull(ClusterDocument cluster, ApiCall call)
    {
        TextTable table = call.IsWide
            ? new("MEMBER", "ADDRESS", "ROLE", "REACHABLE", "#MATCH", "#APPLIED", "TABLE", "CONFIG", "API", "VERSION")
            : new("MEMBER", "ADDRESS", "ROLE", "REACHABLE", "#MATCH", "#APPLIED", "TABLE");
        foreach (MemberDocument m in MembersOf(cluster))
        {
            Cell[] cells =
            [
                m.Id, m.Address, Role(m), Reachable(m), Quantity.Number(m.MatchIndex), Quantity.Number(m.AppliedIndex),
                call.IsWide ? Quantity.OrDash(m.TableDigest) : Quantity.Digest(m.TableDigest),
            ];
            table.Add(call.IsWide
                ? [.. cells, Quantity.OrDash(m.ConfigDigest), Quantity.OrDash(m.ApiAddress), Quantity.OrDash(m.Version)]
                : cells);
        }

        table.Write(call.Output);
    }

    private static void Write(ClusterDocument cluster, ApiCall call)
    {
        TextOutput output = call.Output;
        // After an alarm, the digests show which replica differs.
        if (call.IsBrief && cluster.DigestsAgree)
            WriteBrief(cluster, output);
        else
            WriteInFull(cluster, call);
        foreach (MemberDocument m in MembersOf(cluster).Where(m => m.Differences.Count > 0))
        {
            WriteDifferences(output, $"{m.Address} has different settings:", m.Differences);
        }

        ReplicaMessages messages = new(call, cluster.Members);
        string Prepare(string message) => messages.Prepare(message, cluster.Mentions);
        string? advice = cluster.NoQuorum ?? cluster.NoLeader;
        foreach (string obstacle in MembersOf(cluster).Select(m => m.Obstacle).OfType<string>())
        {
            if (advice?.Contains(obstacle, StringComparison.Ordinal) != true)
            {
                output.WriteWrapped(Prepare(obstacle), Tone.Bad);
            }
        }

        WriteNonMembers(output, "waiting", cluster.Waiting, Prepare);
        WriteNonMembers(output, "refused", cluster.Refused, Prepare);
        if (cluster.Founding is { } bootstrap)
        {
            output.WriteWrapped($"founding: {Prepare(bootstrap)}", Tone.Attention);
        }

        if (cluster.Leader is null)
        {
            output.WriteWrapped("no known leader", Tone.Bad);
        }

        if (advice is not null)
        {
            output.WriteWrapped(Prepare(advice), Tone.Bad);
        }

        if (!cluster.DigestsAgree)
        {
            output.WriteWrapped("ALARM: replicas at the same index have different tables", Tone.Bad);
        }
    }

    private static void WriteNonMembers(
        TextOutput output, string what, IReadOnlyList<NonMemberDocument> replicas, Func<string, string> prepare)
    {
        foreach (NonMemberDocument s in replicas.ByAddress(replica => replica.Address))
        {
            string id = s.Id.Length > 0 ? $" ({s.Id})" : "";
            output.WriteWrapped($"{what}: {s.Address}{id}: {prepare(s.Reason)}", Tone.Attention);
            WriteDifferences(output, null, s.Differences);
        }
    }

    private static void WriteDifferences(TextOutput output, string? title, IReadOnlyList<DifferenceDocument> differences)
    {
        if (title is not null)
        {
            output.WriteWrapped(title, Tone.Attention);
        }

        foreach (DifferenceDocument d in differences)
        {
            string other = d.ComparedWith == "here"
                ? $"{d.Here ?? "(absent)"} in the file of the responding replica"
                : $"{d.Cluster ?? "(absent)"} in the cluster";
            output.WriteWrapped($"  {d.Key}: {d.Replica ?? "(absent)"} there, {other}");
        }
    }
}
