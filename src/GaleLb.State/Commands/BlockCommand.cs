using GaleLb.State.Blocks;

namespace GaleLb.State.Commands;

/// <summary>Blocks or unblocks a range of client addresses.</summary>
public abstract record BlockCommand(CommandKind Kind, ClientPrefix Prefix) : Command(Kind);

/// <summary>
/// Blocks a range for <paramref name="DurationMs"/> of replicated time; null for no limit. Replaces an existing block of the range.
/// </summary>
public sealed record BlockClients(ClientPrefix Prefix, long? DurationMs, string Reason) : BlockCommand(CommandKind.BlockClients, Prefix);

public sealed record UnblockClients(ClientPrefix Prefix) : BlockCommand(CommandKind.UnblockClients, Prefix);
