using System.Net;
using GaleLb.Api;
using GaleLb.Cli.Api;

namespace GaleLb.Cli.Commands;

/// <summary>
/// Prepares the messages of replicas for the output, with the help of their mentions. In a brief output, members get their addresses
/// instead of their ids. Other ids stay, such as those of former members.
/// </summary>
internal sealed class ReplicaMessages(ApiCall call, IReadOnlyList<MemberDocument> members)
{
    public static IEnumerable<string> IdsIn(MentionsDocument? mentions) => mentions?.ReplicaIds ?? [];

    public static IEnumerable<string> IdsIn(StatusDocument status) => status.Health.Findings.SelectMany(finding => IdsIn(finding.Mentions));

    /// <summary>Asks for the members if the output is brief, and there are ids to replace.</summary>
    public static async Task<ReplicaMessages> ReadAsync(ApiCall call, IEnumerable<string?> ids, CancellationToken cancellation)
    {
        if (!call.IsBrief || ids.All(id => id is null))
            return new ReplicaMessages(call, []);
        try
        {
            byte[] cluster = await call.Api.GetAsync("cluster", cancellation);
            return new ReplicaMessages(call, ApiClient.Parse(cluster, CliJson.Default.ClusterDocument).Members);
        }
        catch (ApiException error)
        {
            // The command has its answer, and must not fail now.
            call.Error.WriteLines($"warning: replicas are shown by their ids: {error.Message}", indent: 0);
            return new ReplicaMessages(call, []);
        }
    }

    /// <summary>Returns the message to show, and tells the output not to wrap its commands.</summary>
    /// <remarks>Commands lose their backticks. If those were copied too, a shell would run the output of the command.</remarks>
    public string Prepare(string message, MentionsDocument? mentions)
    {
        foreach (string command in mentions?.Commands ?? [])
        {
            call.Output.KeepWhole(WithLabels(command, mentions));
            message = message.Replace($"`{command}`", command, StringComparison.Ordinal);
        }

        return WithLabels(message, mentions);
    }

    public FindingDocument Prepare(FindingDocument finding) => finding with { Message = Prepare(finding.Message, finding.Mentions) };

    public HealthDocument Prepare(HealthDocument health) => health with { Findings = [.. health.Findings.Select(Prepare)] };

    /// <summary>Returns the shortest address that commands accept for a member.</summary>
    public string LabelOf(string id)
    {
        if (Find(id) is not { } member)
            return id;
        return members.Any(other => other.Id != id && IpOf(other) == IpOf(member)) ? member.Address : IpOf(member);
    }

    private static string IpOf(MemberDocument member) =>
        IPEndPoint.TryParse(member.Address, out IPEndPoint? at) ? at.Address.ToString() : member.Address;

    private MemberDocument? Find(string id) => call.IsBrief ? members.FirstOrDefault(one => one.Id == id) : null;

    private string WithLabels(string text, MentionsDocument? mentions)
    {
        MemberDocument[] named = [.. IdsIn(mentions).Select(Find).OfType<MemberDocument>()];
        foreach (MemberDocument member in named)
            text = text.Replace($"{member.Id} at {member.Address}", member.Address, StringComparison.Ordinal);
        return named.Aggregate(text, (shown, member) => shown.Replace(member.Id, LabelOf(member.Id), StringComparison.Ordinal));
    }
}
