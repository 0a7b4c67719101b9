namespace GaleLb.Platform;

/// <summary>The parts of messages that depend on whether systemd or Kubernetes runs the replica.</summary>
/// <remarks>A part that is always one command has no backticks. In the other parts, commands have them.</remarks>
public sealed class ReplicaAdvice
{
    /// <summary>For this process.</summary>
    public static ReplicaAdvice Here { get; } = For(Environment.GetEnvironmentVariable);

    public string Reload { get; private init; } = "systemctl reload gale-lb";

    public string Restart { get; private init; } = "systemctl restart gale-lb";

    /// <summary>How the file gets the settings that the cluster has.</summary>
    public string UpdateFile { get; private init; } =
        "copy the edited one here, or save the output of `galectl config export`; then `systemctl reload gale-lb`";

    /// <summary>How a setting changes that needs a restart.</summary>
    public string EditAndRestart { get; private init; } = "edit its file, then: systemctl restart gale-lb";

    public string Log { get; private init; } = "journalctl -u gale-lb";

    /// <summary>For any replica, not only this one.</summary>
    public string LogOfLastHour { get; private init; } = "journalctl -u gale-lb --since -1h";

    public string LogOfCrash { get; private init; } = "`journalctl -u gale-lb`, and `coredumpctl info gale-lb`";

    public string LogOfLastBoot { get; private init; } = "`journalctl --boot -1`";

    public string LogOfPrograms { get; private init; } = "`journalctl -u gale-lb-programs`";

    /// <summary>What to do if gale-lb --run-programs does not answer.</summary>
    public string MissingRunner { get; private init; } = "see `systemctl status gale-lb-programs.socket gale-lb-programs.service`";

    /// <remarks>The chart sets the variables only for a replica. galectl in another pod may talk to replicas under systemd.</remarks>
    public static ReplicaAdvice For(Func<string, string?> variable)
    {
        if (variable("GALE_POD_NAME") is not { Length: > 0 } pod || variable("GALE_POD_NAMESPACE") is not { Length: > 0 } space)
            return new();
        string kubectl = $"kubectl -n {space}";
        return new()
        {
            Reload = $"{kubectl} exec {pod} -- gale-lb --config /etc/gale-lb/lb.toml --reload",
            Restart = $"{kubectl} delete pod {pod}",
            UpdateFile = "put the changes into the chart's values or the manifest, and apply that",
            EditAndRestart = "edit the chart's values or the manifest, and apply that",
            Log = $"{kubectl} logs {pod}",
            LogOfLastHour = $"{kubectl} logs POD --since 1h",
            LogOfCrash = $"`{kubectl} logs {pod} --previous`",
            LogOfLastBoot = "the system log of that machine",
            LogOfPrograms = "the log of gale-lb --run-programs",
            MissingRunner = "pods do not run it, so remove the checks and programs that need it",
        };
    }
}
