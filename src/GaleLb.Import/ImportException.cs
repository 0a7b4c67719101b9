namespace GaleLb.Import;

/// <summary>A file cannot be read, or exceeds a limit. The message names the place, and what was expected.</summary>
public sealed class ImportException(string message) : Exception(message);
