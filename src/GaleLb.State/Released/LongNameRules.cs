using GaleLb.State.Commands;
using GaleLb.State.Rules;
using GaleLb.State.Settings;

namespace GaleLb.State.Released;

/// <summary>Refuses long names of services as long as a replica may run a release that refuses them.</summary>
internal static class LongNameRules
{
    public static CommandAnswer? Check(Transition t, Command command) =>
        t.State.StateVersion < StateVersions.LongNames && Stored(command) is var (field, names)
        && NameRules.CheckServicesAt(t.State.StateVersion, names) is { } wrong
            ? t.Invalid(field, wrong)
            : null;

    /// <summary>Returns the names of services that a command of an earlier state version would store.</summary>
    private static (string Field, IEnumerable<string> Names) Stored(Command command) => command switch
    {
        AddService add => ("name", [add.Service]),
        DefineNode define => ("services", define.Definition.Services),
        NodeRegister register => ("services", register.Description.Services),
        NodeServiceHealth health => ("not_serving", health.NotServing),
        NodeDrainRequests drain => ("not_serving", drain.NotServing),
        Bootstrap bootstrap => ("services", Stored(bootstrap.Settings)),
        StageSettings stage => ("services", Stored(stage.Settings)),
        _ => ("", []),
    };

    private static IEnumerable<string> Stored(ClusterSettings settings) => settings.Services.Select(service => service.Name)
        .Concat(settings.Nodes.SelectMany(node => node.Services)).Concat(settings.Sources.SelectMany(source => source.Services));
}
