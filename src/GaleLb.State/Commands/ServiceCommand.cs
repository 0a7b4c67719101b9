using GaleLb.State.Services;

namespace GaleLb.State.Commands;

/// <summary>A request that adds, changes or removes a service at run time. It overrides the configuration files.</summary>
public abstract record ServiceCommand(CommandKind Kind, string Service) : Command(Kind);

public sealed record AddService(ServiceDefinition Definition) : ServiceCommand(CommandKind.AddService, Definition.Name);

/// <summary>Replaces the definition of a service. Addresses that remain keep their <see cref="Forwarding.ServiceId"/>.</summary>
public sealed record ReplaceService(ServiceDefinition Definition) : ServiceCommand(CommandKind.ReplaceService, Definition.Name)
{
    /// <summary>Whether the guards of a file apply. Requires state version <see cref="StateVersions.EditsOnce"/>.</summary>
    public bool IsGuarded { get; init; }

    public override CommandKind Kind => IsGuarded ? CommandKind.ReplaceServiceGuarded : CommandKind.ReplaceService;

    internal override Command WithoutCircumstances() => this with { IsGuarded = false };
}

public sealed record RemoveService(string Name) : ServiceCommand(CommandKind.RemoveService, Name);
