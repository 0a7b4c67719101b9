namespace GaleLb.Cli.Setup;

/// <summary>This machine cannot become a replica. The message says what to do.</summary>
internal sealed class SetupException(string message) : Exception(message);
