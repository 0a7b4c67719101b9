using GaleLb.State.Services;

namespace GaleLb.State.Commands;

/// <summary>A request that adds, changes or removes a service at run time. It overrides the configuration files.</summary>
public abstract record ServiceCommand(CommandKind Kind, string Service) : Command(Kind);

public sealed record AddService(ServiceDefinition Definition) : ServiceCommand(CommandKind.AddService, Definition.Name);

/// <summary>Replaces the definition of a service. Addresses that remain keep their <see cref="Forwarding.ServiceId"/>.</summary>
public sealed record ReplaceService(ServiceDefinition Definition) : ServiceCommand(CommandKind.ReplaceService, Definition.Name);

public sealed record RemoveService(string Name) : ServiceCommand(CommandKind.RemoveService, Name);
