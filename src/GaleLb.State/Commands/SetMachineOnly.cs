namespace GaleLb.State.Commands;

/// <summary>Sets <see cref="ClusterState.IsMachineOnly"/>. Requires state version <see cref="StateVersions.JoinTokens"/>.</summary>
public sealed record SetMachineOnly(bool IsOn) : Command(CommandKind.SetMachineOnly);
