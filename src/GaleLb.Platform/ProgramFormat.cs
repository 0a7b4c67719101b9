namespace GaleLb.Platform;

/// <summary>Recognizes scripts that a shell and keepalived run, but the kernel does not.</summary>
public static class ProgramFormat
{
    private static ReadOnlySpan<byte> ElfMark => "\u007fELF"u8;

    /// <summary>Returns why the kernel would refuse a program. Null also stands for one that this process cannot find or read.</summary>
    public static string? FindFault(string program)
    {
        if (ReadStart(program, ElfMark.Length) is not { } start)
            return null;
        return start.StartsWith("#!"u8) || start.StartsWith(ElfMark)
            ? null
            : $"{program} does not begin with \"#!\", so it cannot be run; add a first line such as #!/bin/sh";
    }

    /// <summary>Returns the first bytes of a program; null if its path is relative, or this process cannot read it.</summary>
    public static byte[]? ReadStart(string program, int count)
    {
        if (!Path.IsPathRooted(program) || !File.Exists(program))
            return null;
        try
        {
            // Pipes and devices have no length either, and opening them can block.
            if (new FileInfo(File.ResolveLinkTarget(program, returnFinalTarget: true)?.FullName ?? program).Length == 0)
                return [];
            using BinaryReader reader = new(File.OpenRead(program));
            return reader.ReadBytes(count);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return null; // A program need not be readable, least of all for the user who only checks the configuration.
        }
    }
}
