using GaleLb.Configuration.Schema;
using GaleLb.Configuration.Toml;
using GaleLb.Configuration.Writing;
using Keys = GaleLb.Configuration.Schema.LoadBalancerSchema.Quorum;

namespace GaleLb.Configuration.Loading;

/// <summary>Checks that a replica's file with machine_only has nothing that belongs to the cluster.</summary>
internal static class MachineFileRules
{
    public const string NoEffect = "has no effect in a file with machine_only; expected it in a file for `galectl apply`";

    private static readonly string[] Shared = [FileEntry.Health, FileEntry.Services, FileEntry.Nodes, FileEntry.Pools];

    public static void Check(
        TomlTable root, InterfaceSections interfaces, SectionValues quorum, SectionValues security, ConfigurationReport report)
    {
        foreach (TomlEntry entry in root.Entries.Where(entry => Shared.Contains(entry.Key)))
            report.Error(entry.Position, entry.Key, NoEffect);
        if (interfaces.NamesService)
        {
            quorum.Error(
                Keys.MachineOnly, "is given with a service in [public_interface]; expected services in a file for `galectl apply`");
        }

        if (quorum.Get(Keys.Addresses).Length > 1)
            quorum.Error(Keys.Addresses, "lists several replicas; with machine_only, expected only this one");
        if (!security.IsWritten(LoadBalancerSchema.Security.ClusterKey))
            quorum.Error(Keys.MachineOnly, "needs a proof of who is a replica; expected cluster_key in [security]");
        if (quorum.Get(Keys.EnforceSingleConfiguration))
            quorum.Error(Keys.EnforceSingleConfiguration, "has nothing to compare in a file with machine_only; expected false");
        foreach (ConfigurationKey<bool> implied in new[] { Keys.JoinsOnly, Keys.AutoJoin }.Where(quorum.IsGiven))
            quorum.Error(implied, "is always true with machine_only; expected no such key");
    }
}
