using System.Text;

namespace GaleLb.Platform;

/// <summary>Recognizes scripts with a missing or wrong first line. The result is for warnings, and must refuse no program.</summary>
public static class ProgramFormat
{
    /// <summary>The kernel reads no more of the first line (BINPRM_BUF_SIZE).</summary>
    private const int LineBytesMax = 256;

    private static ReadOnlySpan<byte> ElfMark => "\u007fELF"u8;

    /// <summary>Returns why a program may not start here. Null also stands for one that this process cannot find or read.</summary>
    public static string? FindFault(string program)
    {
        if (ReadStart(program, LineBytesMax) is not { } start)
            return null;
        if (start.StartsWith("#!"u8))
            return FindFaultOfLine(program, Encoding.UTF8.GetString(start).Split('\n', '\0')[0][2..]);
        return start.StartsWith(ElfMark)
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

    /// <param name="line">The first line after its "#!".</param>
    private static string? FindFaultOfLine(string program, string line)
    {
        if (line.Contains('\r', StringComparison.Ordinal))
            return $"{program} has a carriage return in its first line, which can keep it from running; save it with Unix line endings";
        string interpreter = line.TrimStart(' ', '\t').Split(' ', '\t')[0];
        if (!Path.IsPathRooted(interpreter) || interpreter.Any(char.IsControl))
            return $"{program} has no full path of an interpreter in its first line; expected a line such as #!/bin/sh";
        return File.Exists(interpreter)
            ? null
            : $"{program} needs the interpreter {interpreter}, which was not found on this machine; it must exist where the script runs";
    }
}
