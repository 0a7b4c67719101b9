using System.Net;

namespace GaleLb.Import.Keepalived;

/// <summary>The VRRP instances of one machine that move together.</summary>
/// <param name="Head">Their vrrp_sync_group, or the only instance.</param>
internal sealed record VrrpGroup(Statement Head, Statement[] Instances)
{
    public const int UsualPriority = 100, OwnerPriority = 255;

    public Statement[] Blocks => [.. Instances.Union([Head])];

    public bool StartsAsMaster => Instances[0].Value("state") == "MASTER";

    public IPAddress[] Own => Parse([Instances[0].Value("unicast_src_ip", "mcast_src_ip") ?? ""]);

    public IPAddress[] Peers => [.. Parse(Instances[0].Entries("unicast_peer").Select(peer => peer.Keyword)).Except(Own)];

    public int Priority(ImportedSetup setup) =>
        Instances[0].Find("priority")?.Parse(ImportText.Number, setup) ?? (StartsAsMaster ? OwnerPriority : UsualPriority);

    private static IPAddress[] Parse(IEnumerable<string> texts) =>
        [.. texts.Select(text => ImportText.TryAddress(text, out IPAddress? address) ? address : null).OfType<IPAddress>()];
}
