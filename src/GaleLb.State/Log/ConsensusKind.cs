namespace GaleLb.State.Log;

/// <summary>The consensus engine that a data directory or a file names. The values are part of the format of data directories.</summary>
public enum ConsensusKind : byte
{
    /// <summary>The engine of releases up to 1058177e. Its directories are taken over, and exported for those releases.</summary>
    BuiltIn = 0,

    /// <summary>The Raft implementation of the DotNext library.</summary>
    DotNext = 1,
}

/// <summary>The names of the implementations in configuration files and messages.</summary>
public static class ConsensusKindNames
{
    public static string Name(this ConsensusKind kind) => kind == ConsensusKind.DotNext ? "dotnext" : "builtin";
}
