namespace GaleLb.Platform;

/// <summary>Says what to do about a path that this process may not use.</summary>
public static class AccessAdvice
{
    /// <summary>Root is refused only by a sandbox, or if a directory is opened as a file.</summary>
    public static string Remedy => Environment.IsPrivilegedProcess
        ? "Check that the path is of the right kind, and that a sandbox or container lets this process use it."
        : $"This process runs as the user {Environment.UserName}. Give that user access to the path, or start the program with sudo.";

    /// <summary>Returns the message of an error, with the remedy if access to a path was denied.</summary>
    public static string MessageOf(Exception error)
    {
        for (Exception? cause = error; cause is not null; cause = cause.InnerException)
        {
            // A message that does not quote its cause has a remedy of its own.
            if (cause is UnauthorizedAccessException && error.Message.EndsWith(cause.Message, StringComparison.Ordinal))
            {
                return $"{error.Message.TrimEnd('.')}. {Remedy}";
            }
        }

        return error.Message;
    }
}
