namespace GaleLb.Bench.Raft;

/// <summary>A client that sets one key again and again.</summary>
/// <param name="WriteAsync">Returns whether the write was acknowledged.</param>
internal sealed record Writer(IDisposable Connection, Func<ValueTask<bool>> WriteAsync);
