namespace GaleLb.Storage;

/// <summary>Advice that several messages about data directories share.</summary>
public static class StorageAdvice
{
    /// <summary>Precedes each advice to empty a directory, which may have the only copy of a cluster's state.</summary>
    public const string SaveFirst = "stop it, save its state with `galectl backup FILE --directory DIRECTORY`";
}
