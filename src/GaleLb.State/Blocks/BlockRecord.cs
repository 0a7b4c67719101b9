using GaleLb.State.Log;

namespace GaleLb.State.Blocks;

/// <summary>A range of client addresses whose packets are dropped until <paramref name="Until"/>. Null: until it is unblocked.</summary>
public sealed record BlockRecord(ClientPrefix Prefix, LogTime? Until, string Reason, LogIndex LastChange);
