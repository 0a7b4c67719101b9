using System.Collections.Immutable;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using GaleLb.State.Keys;
using GaleLb.State.Nodes;
using GaleLb.State.Pools;
using GaleLb.State.Services;

namespace GaleLb.State.Settings;

/// <summary>A setting with its name in the configuration file. Defaults are applied, and durations are in milliseconds.</summary>
public readonly record struct Setting(string Key, string Value);

/// <summary>A key that differs between two lists. A value is null if its list does not have the key.</summary>
public readonly record struct SettingDifference(string Key, string? Ours, string? Theirs)
{
    public override string ToString() => $"{Key}: {Ours ?? "(absent)"} and {Theirs ?? "(absent)"}";
}

/// <summary>
/// Lists the settings that must be the same on all replicas, in ordinal order of their keys, and computes their digest. Addresses,
/// interfaces, private ports and map sizes are not included.
/// </summary>
public static class SettingsDigest
{
    public static ImmutableArray<Setting> List(ClusterSettings settings)
    {
        List<Setting> list = [];
        NodeHealthSettings health = settings.NodeHealth;
        AddNumber("node_health.checks_before_routing", health.ChecksBeforeRouting);
        AddNumber("node_health.checks_timeout", health.ChecksTimeoutMs);
        AddNumber("node_health.black_list_after_fails", health.BlackListAfterFails);
        AddNumber("node_health.black_list_expiry", health.BlackListExpiryMs);
        AddNumber("node_health.min_routable", health.MinRoutable);
        Add("node_health.max_eject_share", Share(health.MaxEjectSharePermille));
        AddNumber("node_health.flow_grace", health.FlowGraceMs);
        AddNumber("node_health.forget_after", health.ForgetAfterMs);
        foreach (ServiceDefinition service in settings.Services)
            AddAll($"services.{service.Name}.", ServiceKeys.All.DigestOf(service));
        foreach (NodeDefinition node in settings.Nodes)
            AddAll($"nodes.{node.Name}.", NodeKeys.Defined.DigestOf(node).Concat(NodeKeys.Parameters.DigestOf(node)));
        foreach (NodeSource source in settings.Sources)
            AddAll($"nodes.{source.Name}.", NodeKeys.Source.DigestOf(source).Concat(NodeKeys.Parameters.DigestOf(source)));
        foreach (Addresses.FloatingDefinition floating in settings.Floating)
            AddAll($"floating.{floating.Name}.", FloatingKeys.All.DigestOf(floating));
        foreach (AddressPool pool in settings.Pools)
            AddAll($"pools.{pool.Name}.", PoolKeys.All.DigestOf(pool));

        list.Sort((a, b) => string.CompareOrdinal(a.Key, b.Key));
        return [.. list];

        void Add(string key, string value) => list.Add(new Setting(key, value));
        void AddAll(string prefix, IEnumerable<Setting> keys) => list.AddRange(keys.Select(key => key with { Key = prefix + key.Key }));
        void AddNumber(string key, long value) => Add(key, value.ToString(CultureInfo.InvariantCulture));
    }

    /// <summary>Returns the SHA-256 digest of the lines "key=value\n", as 64 hexadecimal digits.</summary>
    public static string Of(ImmutableArray<Setting> settings)
    {
        using IncrementalHash hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (Setting setting in settings)
            hash.AppendData(Encoding.UTF8.GetBytes($"{setting.Key}={setting.Value}\n"));
        return Convert.ToHexStringLower(hash.GetHashAndReset());
    }

    public static string Of(ClusterSettings settings) => Of(List(settings));

    /// <summary>Returns all keys that differ, in order. Both lists must be in ordinal order of their keys.</summary>
    public static ImmutableArray<SettingDifference> Compare(ImmutableArray<Setting> ours, ImmutableArray<Setting> theirs)
    {
        if (ours == theirs)
            return [];
        ImmutableArray<SettingDifference>.Builder differences = ImmutableArray.CreateBuilder<SettingDifference>();
        int i = 0;
        int j = 0;
        while (i < ours.Length || j < theirs.Length)
        {
            int order = CompareNext();
            string? mine = order <= 0 ? ours[i].Value : null;
            string? other = order >= 0 ? theirs[j].Value : null;
            if (mine != other)
                differences.Add(new SettingDifference(order <= 0 ? ours[i].Key : theirs[j].Key, mine, other));
            i += order <= 0 ? 1 : 0;
            j += order >= 0 ? 1 : 0;
        }

        return differences.ToImmutable();

        int CompareNext()
        {
            if (i == ours.Length)
                return 1;
            return j == theirs.Length ? -1 : string.CompareOrdinal(ours[i].Key, theirs[j].Key);
        }
    }

    /// <summary>
    /// Returns the differences between two settings, including target ports and failbacks that only one of them sets explicitly. The
    /// digest does not contain those, because earlier releases did not distinguish them.
    /// </summary>
    public static ImmutableArray<SettingDifference> Differences(ClusterSettings ours, ClusterSettings theirs)
    {
        Dictionary<string, ServiceDefinition> present = ours.Services.ToDictionary(s => s.Name, StringComparer.Ordinal);
        return
        [
            .. Compare(List(ours), List(theirs)),
            .. theirs.Services
                .Where(s => present.GetValueOrDefault(s.Name) is { } own && own.TargetPortSet != s.TargetPortSet && HaveSamePorts(own, s))
                .Select(
                    s => new SettingDifference(
                        $"services.{s.Name}.target_port", TargetPort(!s.TargetPortSet, s), TargetPort(s.TargetPortSet, s))),
            .. theirs.Services
                .Where(s => (present.GetValueOrDefault(s.Name), s.Failback) is ({ Failback: null }, true) or ({ Failback: true }, null))
                .Select(
                    s => new SettingDifference(
                        $"services.{s.Name}.failback", s.Failback is null ? "true" : null, s.Failback is null ? null : "true")),
        ];

        static bool HaveSamePorts(ServiceDefinition one, ServiceDefinition other) =>
            one.Ports == other.Ports && one.TargetPort == other.TargetPort;

        static string? TargetPort(bool isSet, ServiceDefinition service) =>
            isSet ? service.TargetPort.ToString(CultureInfo.InvariantCulture) : null;
    }

    /// <summary>Formats a share in thousandths as in the configuration file: 500 is "0.5", 1000 is "1".</summary>
    private static string Share(int permille) => permille % 1000 == 0
        ? (permille / 1000).ToString(CultureInfo.InvariantCulture)
        : $"{permille / 1000}.{(permille % 1000).ToString("000", CultureInfo.InvariantCulture).TrimEnd('0')}";
}
