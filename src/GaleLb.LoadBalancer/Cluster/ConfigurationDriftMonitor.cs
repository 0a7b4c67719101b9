using System.Collections.Immutable;
using GaleLb.Consensus;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Platform;
using GaleLb.Rpc.V1;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>
/// Compares this replica's configuration file with the cluster's settings. If enforce_single_configuration is on and they
/// differ, this replica refuses new connections, since its forwarding table may be out of date; established connections
/// continue. If only other replicas have that key, it does so only without a leader. The file of a majority is not refused.
/// </summary>
internal sealed class ConfigurationDriftMonitor(
    ReplicaIdentity identity, FileSettings file, PeerHandshake introductions, PeerNetwork network,
    IStatusSource replica, IFlowAdmission dataPlane, TimeProvider time,
    ILogger<ConfigurationDriftMonitor> log) : PeriodicWork(TimeSpan.FromMilliseconds(500), time, log)
{
    private string _lastLogged = "";

    /// <summary>Why new connections are refused; null if they are accepted.</summary>
    public string? Refusal { get; private set; }

    /// <summary>The differences between this replica's file and the cluster's settings, also if they are allowed.</summary>
    public ImmutableArray<SettingDifference> OwnDifferences => introductions.OwnDifferences;

    /// <summary>Reachable replicas, grouped by the digest of their files. Those with machine_only have nothing to compare.</summary>
    public ImmutableArray<ConfigurationGroup> Groups =>
    [
        .. Digests.GroupBy(r => r.ConfigDigest, r => r.Address, StringComparer.Ordinal)
            .Select(g => new ConfigurationGroup(g.Key, [.. g.Order(NaturalOrder.Instance)])).OrderBy(g => -g.Replicas.Length)
            .ThenBy(g => g.Digest, StringComparer.Ordinal),
    ];

    private IEnumerable<(string ConfigDigest, string Address)> Digests =>
        Heard.Where(p => !p.Introduction!.MachineOnly).Select(p => (p.Introduction!.ConfigDigest, p.Address))
            .Concat(identity.IsMachineOnly ? [] : [(ConfigDigest: file.Digest, identity.Address)]);

    /// <summary>Only replicas of this cluster count, since log indexes of different clusters cannot be compared.</summary>
    private IEnumerable<PeerRecord> Heard =>
        network.Directory.All.Where(
            p => p.Introduction is { } theirs && !introductions.IsOfAnotherCluster(theirs) && network.IsReachable(p));

    protected override ValueTask RoundAsync(CancellationToken stop)
    {
        Enforce();
        return ValueTask.CompletedTask;
    }

    /// <summary>Refuses or accepts new connections, depending on whether the cluster accepts this file.</summary>
    internal void Enforce()
    {
        Introduction[] heard = [.. Heard.Select(p => p.Introduction!)];
        bool enforced = file.Enforce || heard.Any(theirs => theirs.EnforceSingleConfiguration);
        if (!enforced && Refusal is null && _lastLogged.Length == 0)
            return;
        LogGroups(enforced);
        ClusterSettingsStatus? agreed = heard.Select(ClusterSettingsStatus.Of).Aggregate(introductions.Agreed, ClusterSettingsStatus.Later);
        string? refusal = enforced && agreed is not null ? FindRefusal(agreed, heard) : null;
        if (refusal == Refusal)
            return;
        Refusal = refusal;
        dataPlane.RefuseNewFlows(refusal is not null);
        if (refusal is null)
            Log.LogInformation("No reachable replica rejects this replica's configuration file any more; it accepts new connections");
        else
            Log.LogError("{Refusal}", refusal);
    }

    /// <summary>Returns why this replica accepts no new connections while a single configuration is enforced; null if it does.</summary>
    private string? FindRefusal(ClusterSettingsStatus agreed, Introduction[] heard)
    {
        bool isAlone = identity.Peers.Length <= 1;
        if (isAlone || introductions.IsOwnFileIn(introductions.WithMajority(agreed)))
            return null;
        if (!file.Enforce && replica.Status.LeaderContact)
            return null;
        return $"this replica's configuration file differs from the cluster's in {Differences(agreed, heard)}; it accepts no new "
            + "connections. Restart it with the cluster's settings (on another replica: `galectl config export --local`). To keep this "
            + "file, run `galectl apply FILE` or `galectl config stage FILE` on a replica that has a leader. If none has, start a majority "
            + $"of the replicas with this file, then: `{ReplicaAdvice.Here.Reload}` "
            + "(this removes the services and nodes that the file lacks)";
    }

    /// <summary>
    /// Compares with the settings in the log. If this replica does not have that log yet, it uses a file that has these settings.
    /// </summary>
    private string Differences(ClusterSettingsStatus agreed, Introduction[] heard)
    {
        IEnumerable<SettingDifference> differences = [];
        Introduction? current = Array.Find(heard, theirs => theirs.ConfigDigest == agreed.Baseline);
        if (agreed.Since == introductions.Agreed?.Since)
            differences = introductions.OwnDifferences;
        else if (current is not null && introductions.Settings.Read(current) is { } list)
            differences = SettingsDigest.Compare(list, file.List);
        string text = string.Join("; ", differences.Select(d => $"{d.Key}: {d.Ours ?? "(not set)"} there, {d.Theirs ?? "(not set)"} here"));
        return text.Length > 0 ? text : $"the settings in log entry {agreed.Since}";
    }

    /// <summary>Logs each new grouping once. Without a majority for one file, only an operator can resolve the difference.</summary>
    private void LogGroups(bool enforced)
    {
        ImmutableArray<ConfigurationGroup> groups = Groups;
        bool isMajority = groups is [var largest, ..] && 2 * largest.Replicas.Length > identity.Peers.Length;
        string grouping = !enforced || groups.Length <= 1 ? "" : string.Join("; ", groups);
        if (grouping == _lastLogged)
            return;
        _lastLogged = grouping;
        if (grouping.Length > 0)
        {
            Log.LogWarning(
                "The replicas have {Count} different configuration files{Majority}: {Groups}", groups.Length,
                isMajority ? "" : ", and no majority uses the same one", grouping);
        }
    }
}

/// <summary>Replicas with the same settings in their configuration files.</summary>
internal sealed record ConfigurationGroup(string Digest, ImmutableArray<string> Replicas)
{
    public override string ToString() => $"{Digest[..12]} at {string.Join(", ", Replicas)}";
}
