using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Settings;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>The rules of a cluster whose services are in no replica's file.</summary>
internal static class MachineOnlyRules
{
    private const int NamesShownMax = 5;

    public static CommandAnswer Set(Transition t, bool isOn)
    {
        if (t.State.IsMachineOnly == isOn)
            return t.Ok(TextCode.NothingToChange);
        t.State = t.State with { IsMachineOnly = isOn };
        t.Record(EventKind.SettingsChanged, "files", isOn ? TextCode.MachineOnlyBegan : TextCode.MachineOnlyEnded);
        return t.Ok();
    }

    /// <summary>Returns why such a cluster does not take a command; null if it does.</summary>
    public static CommandAnswer? Refuse(Transition t, Command command) => command switch
    {
        _ when !t.State.IsMachineOnly => null,
        StageSettings => t.Conflict("no replica's file has services, so a staged file would never take effect; use `galectl apply`"),
        ApplySettings { Prune: false } apply => RefuseRemoval(t, apply.Settings),
        _ => null,
    };

    /// <summary>No file brings the sources and health settings of a backup back, so a restore takes them too.</summary>
    public static void Restore(Transition t, ClusterState saved)
    {
        if (t.State.IsMachineOnly)
            t.State = t.State with { Baseline = saved.Baseline, NodeHealth = saved.NodeHealth, SettingsLastChange = t.Index };
    }

    /// <summary>Applied files lie on any machine, so an outdated or a wrong one is a likely mistake.</summary>
    private static CommandAnswer? RefuseRemoval(Transition t, ClusterSettings file)
    {
        ClusterState state = t.State;
        IEnumerable<string> services = state.Baseline.Services.Select(service => service.Name)
            .Where(name => state.FindService(name) is { Definition.Group: "" }).Except(file.Services.Select(service => service.Name));
        IEnumerable<string> floating = state.Floating.Select(one => one.Name).Except(file.Floating.Select(one => one.Name));
        string[] lacking = [.. services.Select(name => $"service '{name}'"), .. floating.Select(name => $"floating '{name}'")];
        if (lacking.Length == 0)
            return null;
        string names = string.Join(", ", lacking.Take(NamesShownMax)) + (lacking.Length > NamesShownMax ? ", and more" : "");
        return t.Conflict(
            $"the file lacks {names}; begin with the output of `galectl config export`, or set prune to remove what it lacks", "prune");
    }
}
