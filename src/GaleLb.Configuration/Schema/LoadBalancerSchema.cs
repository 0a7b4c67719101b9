namespace GaleLb.Configuration.Schema;

/// <summary>All sections and keys of gale-lb's file.</summary>
internal static partial class LoadBalancerSchema
{
    public static IReadOnlyList<ConfigurationSection> Sections =>
    [
        PrivateInterface.Section,
        PublicInterface.Section,
        Local.Section,
        NodeHealth.Section,
        Quorum.Section,
        DataPlane.Section,
        FlowTimeouts.Section,
        ConnectionLog.Section,
        Security.Section,
        Services,
        Check,
        Limits,
        Nodes,
        Pools.Section,
        Floating.Section,
        Floating.CheckTable,
    ];

    private static long Ms(TimeSpan duration) => (long)duration.TotalMilliseconds;
}
