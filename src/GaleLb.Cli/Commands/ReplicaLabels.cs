using System.Net;
using System.Text.RegularExpressions;
using GaleLb.Api;
using GaleLb.Cli.Api;

namespace GaleLb.Cli.Commands;

/// <summary>Shows members by their addresses instead of their ids. Other ids stay, such as those of former members.</summary>
internal sealed partial class ReplicaLabels(IReadOnlyList<MemberDocument> members)
{
    /// <summary>Asks for the members if the output is brief, and one of the texts has an id. Otherwise, all ids stay.</summary>
    public static async Task<ReplicaLabels> ReadAsync(ApiCall call, IEnumerable<string?> texts, CancellationToken cancellation)
    {
        if (!call.IsBrief || !texts.Any(text => Ids().IsMatch(text ?? "")))
            return new ReplicaLabels([]);
        try
        {
            byte[] cluster = await call.Api.GetAsync("cluster", cancellation);
            return new ReplicaLabels(ApiClient.Parse(cluster, CliJson.Default.ClusterDocument).Members);
        }
        catch (ApiException error)
        {
            // The command has its answer, and must not fail now.
            call.Error.WriteLines($"warning: replicas are shown by their ids: {error.Message}", indent: 0);
            return new ReplicaLabels([]);
        }
    }

    /// <summary>Replaces the ids of members in a text.</summary>
    public string Apply(string text)
    {
        foreach (MemberDocument member in members)
            text = text.Replace($"{member.Id} at {member.Address}", member.Address, StringComparison.Ordinal);
        return Ids().Replace(text, id => LabelOf(id.Value));
    }

    /// <summary>Returns the shortest address that commands accept for a member.</summary>
    private string LabelOf(string id)
    {
        if (members.FirstOrDefault(one => one.Id == id) is not { } member)
            return id;
        return members.Any(other => other.Id != id && IpOf(other) == IpOf(member)) ? member.Address : IpOf(member);
    }

    private static string IpOf(MemberDocument member) =>
        IPEndPoint.TryParse(member.Address, out IPEndPoint? at) ? at.Address.ToString() : member.Address;

    /// <summary>Skips ids within paths or names, and those that tell two replicas at one address apart.</summary>
    [GeneratedRegex(@"(?<![^\s(]|\bid |belongs to member )[0-9a-f]{16}(?=[.,;:)]*(?:\s|$))", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex Ids();
}
