using GaleLb.Platform;

namespace GaleLb.Import.Keepalived;

/// <summary>Looks into scripts for what works only with keepalived. Those that this machine cannot read get a reminder.</summary>
internal static class KeepalivedScriptFiles
{
    private const int BytesMax = 256 * 1024;

    /// <param name="program">One that the kernel starts. A shell, env and runuser also accept a script without #!.</param>
    public static void NoteFormat(string program, SourceLine at, ImportedSetup setup)
    {
        if (ProgramFormat.FindFault(program) is { } fault)
            setup.ToDo(at, fault);
        else if (ReadStart(program) is null)
            setup.ToDo(at, "a script must begin with a line such as #!/bin/sh; test each replica: gale-lb --config FILE --check-config");
    }

    public static void NoteStops(string[] command, SourceLine at, ImportedSetup setup)
    {
        string path = command.Length > 1 && Path.GetFileName(command[0]) is "sh" or "bash" ? command[1] : command[0];
        string? text = ReadStart(path);
        bool isBinary = text is not null && text.Contains('\0', StringComparison.Ordinal);
        // A program such as timeout or sudo runs its argument.
        bool mayRunScript = isBinary && command.Skip(1).Any(word => word.StartsWith('/'));
        if (text is null || mayRunScript)
            setup.ToDo(at, "galectl has not read this program; if it stops keepalived to give up the address, let a check fail instead");
        else if (!isBinary && Array.FindIndex(text.Split('\n'), StopsKeepalived) is >= 0 and var index)
            setup.ToDo(at, $"line {index + 1} of {path} stops keepalived, which no longer moves the address; let a check exit with 1");
    }

    private static bool StopsKeepalived(string line)
    {
        string[] words =
        [
            .. line.Split(' ', '\t', '\r', ';', '&', '|', '(', ')', '`', '"', '\'')
                .TakeWhile(word => !word.StartsWith('#')).Select(word => word.Split('/')[^1]),
        ];
        return words.Any(word => word is "keepalived" or "keepalived.service" or "keepalived.pid")
            && words.Any(word => word is "stop" or "restart" or "kill" or "killall" or "pkill");
    }

    private static string? ReadStart(string path) => ProgramFormat.ReadStart(path, BytesMax) is { } bytes ? FileBytes.Decode(bytes) : null;
}
