using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Pools;
using GaleLb.State.Rules;
using GaleLb.State.Services;
using GaleLb.State.Texts;

namespace GaleLb.State.Released;

/// <summary>Creates a cluster in the first state version, as programs without <see cref="FoundCluster"/> do.</summary>
internal static class BootstrapRules
{
    public static CommandAnswer Apply(Transition t, Bootstrap command)
    {
        if (t.State.IsBootstrapped)
            return Complete(t, command);
        if (command.ClusterId.IsNone)
            return t.Invalid("cluster_id", "a cluster id is not zero");
        if (ClusterRules.CheckSettings(t, command.Settings) is { } refusal)
            return refusal;
        t.State = t.State with
        {
            ClusterId = command.ClusterId,
            HashSeed = command.HashSeed,
            NodeHealth = command.Settings.NodeHealth,
            Baseline = command.Settings,
            Pools = PoolState.Empty with { Defined = PoolRules.After(t.State, command.Settings) },
            Floating = FloatingRules.After(t.State, command.Settings),
            SettingsLastChange = t.Index,
        };
        t.Record(EventKind.ClusterFounded, command.ClusterId.ToString(), new(TextCode.ServiceCount, command.Settings.Services.Length));
        foreach (ServiceDefinition service in command.Settings.Services)
            ServiceRules.Add(t, service);
        return t.Ok();
    }

    /// <summary>Adds the part of the leader's configuration file that the first state version could not store.</summary>
    private static CommandAnswer Complete(Transition t, Bootstrap command)
    {
        bool canRepeat = t.State.StateVersion >= StateVersions.RepeatedBootstrap && t.State.IsBootstrapIncomplete;
        if (!canRepeat || command.ClusterId != t.State.ClusterId)
            return t.Conflict($"the cluster is already bootstrapped, with id {t.State.ClusterId}");
        if ((ClusterRules.CheckSettings(t, command.Settings) ?? ReleasedOverlayRules.Check(t, command.Settings)) is { } refusal)
            return refusal;
        ReleasedOverlayRules.Activate(t, command.Settings);
        return t.Ok();
    }
}
