using GaleLb.Api;
using GaleLb.Kube.Model;
using GaleLb.Kube.Planning;

namespace GaleLb.Kube.Reconciling;

/// <summary>Puts the findings by which clients fail into the verdicts of their Services. It takes no address away.</summary>
internal sealed class Outages(GroupNames names, TimeProvider time)
{
    /// <summary>Messages can contain counts, and each change of a condition is a patch and an event.</summary>
    public static readonly TimeSpan MessageTime = TimeSpan.FromMinutes(1);

    private Dictionary<ObjectKey, (string Code, Verdict Verdict, long At)> _said = [];
    private FindingDocument[] _findings = [];
    private IReadOnlyList<AddressDocument> _holders = [];

    public async Task ReadAsync(StatusDocument status, BalancerClient client, CancellationToken cancellation)
    {
        // NoPods and NoNodes tell of a lack of nodes, and end sooner than the finding.
        _findings = [.. status.Health.Findings.Where(finding => finding is { Severity: "outage", Code: not "no_nodes" })];
        _holders = _findings.Any(IsOfWholeReplica) ? (await client.ReadHoldersAsync(cancellation)).Addresses : [];
    }

    public Publication[] Explain(IEnumerable<Publication> publications)
    {
        Dictionary<ObjectKey, (string Code, Verdict Verdict, long At)> former = _said;
        _said = [];
        return [.. publications.Select(WithFinding)];

        Publication WithFinding(Publication publication)
        {
            if (!publication.Verdict.IsReady || Array.Find(_findings, finding => Hits(finding, publication)) is not { } found)
                return publication;
            ObjectKey key = publication.Service.Metadata.Key;
            (string Code, Verdict Verdict, long At) said = former.GetValueOrDefault(key);
            if (said.Code != found.Code || time.GetElapsedTime(said.At) >= MessageTime)
                said = (found.Code, Describe(found, publication.Verdict), time.GetTimestamp());
            _said[key] = said;
            return publication with { Verdict = said.Verdict };
        }
    }

    private static bool IsOfWholeReplica(FindingDocument finding) =>
        finding.Code is "not_forwarding" or "clients_refused" or "public_side_silent" or "capacity_exhausted" && finding.Service is null;

    /// <summary>The message ends with the ordinary one, which <see cref="ForwardingTexts"/> reads again.</summary>
    private static Verdict Describe(FindingDocument finding, Verdict served)
    {
        string place = string.Join(", ", new[] { finding.Code, finding.Node, finding.Replica }.OfType<string>());
        string cause = $"Clients fail ({place}): {finding.Message.TrimEnd('.')}.";
        int room = Math.Max(Verdict.MessageMax / 4, Verdict.MessageMax - served.Message.Length - 1);
        return new(Reason.Outage, $"{ShortText.Of(cause, room)} {served.Message}");
    }

    private bool Hits(FindingDocument finding, Publication publication)
    {
        if (publication.Ingress.Any(ingress => ingress.Ip is { } address && Hits(finding, address)))
            return true;
        IReadOnlyList<string> services = finding.Code == "nodes_unreached" ? finding.Subjects ?? [] : [finding.Service ?? ""];
        return services.Any(service => names.ServiceOf(service) == publication.Service.Metadata.Key);
    }

    private bool Hits(FindingDocument finding, string address) => finding switch
    {
        { Code: "address_unserved", Subject: null } => true,
        { Code: "address_conflict" } => (finding.Subjects ?? []).Contains(address),
        _ when IsOfWholeReplica(finding) => _holders.Any(held => held.Address == address && held.HolderAddress == finding.Replica),
        { Service: null } or { Code: "address_on_other_interface" } => finding.Subject == address,
        _ => false,
    };
}
