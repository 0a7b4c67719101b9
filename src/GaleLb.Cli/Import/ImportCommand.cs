using System.CommandLine;
using GaleLb.Cli.Commands;
using GaleLb.Cli.Output;

namespace GaleLb.Cli.Import;

/// <summary><c>galectl import FILE...</c>: converts the configuration of other load balancers. Does not contact a replica.</summary>
internal static class ImportCommand
{
    private const string Formats = "keepalived.conf, haproxy.cfg, nginx.conf or the output of ipvsadm -S -n, or the objects of MetalLB";

    public static Command Create(GlobalOptions globals)
    {
        Argument<string[]> files = new("FILE")
        {
            Description = $"{Formats}; several if they work together",
            Arity = ArgumentArity.OneOrMore,
        };
        Option<bool> strict = new("--strict") { Description = "Fail if the result is not usable as it is" };
        Command command =
            new("import", "Convert the configuration of keepalived, ipvsadm, HAProxy, nginx or MetalLB to lb.toml") { files, strict };
        return globals.HandleLocally(command, (display, parsed) => Run(display, parsed.GetRequiredValue(files), parsed.GetValue(strict)));
    }

    private static int Run(Display display, string[] files, bool isStrict)
    {
        ImportedSetup setup = Read(files);
        string? text = LbTomlWriter.Write(files, setup);
        ImportNote[] notes = [.. setup.Notes];
        int blocking = notes.Count(note => note.IsBlocking);
        foreach (string line in text?.TrimEnd('\n').Split('\n') ?? [])
            display.Output.WriteLine(line);
        foreach (ImportNote note in notes)
            display.Error.WriteLine(note.ToString());
        string verdict = text is null ? "has no service that GaleLB can balance, and no pool" : Summarize(notes.Length, blocking);
        display.Error.WriteLine($"galectl: {string.Join(", ", files)}: {verdict}");
        return text is null || (isStrict && blocking > 0) ? ExitCode.Failed : ExitCode.Fine;
    }

    private static string Summarize(int notes, int blocking)
    {
        if (blocking > 0)
            return $"the result is not usable as it is: {Notes(blocking)} above must be resolved";
        return notes > 0 ? $"the result is equivalent but for the {Notes(notes)} above" : "the result is equivalent";

        static string Notes(int count) => count == 1 ? "1 note" : $"{count} notes";
    }

    private static ImportedSetup Read(string[] files)
    {
        ImportedSetup setup = new();
        ImportSource source = new(setup);
        // HAProxy reads several files as one.
        List<HaproxySection> sections = [];
        List<Statement> manifests = [];
        foreach (string file in files)
        {
            string[] lines = source.ReadLines(file);
            string[][] words = [.. lines.Select(line => line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries))
                .Where(line => line.Length > 0 && line[0][0] is not ('#' or '!'))];
            if (ManifestReader.Recognizes(words))
                manifests.AddRange(ManifestReader.Read(file, lines));
            else if (words.Any(line => line[0] is "-A" or "--add-service" || (Path.GetFileName(line[0]) == "ipvsadm" && line.Length > 1)))
                IpvsadmImport.Read(file, lines, setup);
            else if (words.Any(line => line[0].TrimEnd('{') is "stream" or "upstream" or "proxy_pass" or "events" or "worker_processes"))
                NginxImport.Read(NginxReader.Read(file, lines, source, setup), setup);
            else if (words.Any(line => line[0] is "global" or "listen" or "frontend" or "backend" or "defaults" && line[^1][^1] != ';'))
                HaproxySection.Read(file, lines, sections, setup);
            else if (words.Any(line => line[0].TrimEnd('{') is "virtual_server" or "vrrp_instance" or "global_defs" or "include"))
                KeepalivedImport.Read(KeepalivedReader.Read(file, lines, source, setup), setup);
            else
                throw Unknown(file, words);
        }

        HaproxyImport.Read(sections, setup);
        new MetalLbImport(setup).Read(manifests);
        return setup;
    }

    private static UsageException Unknown(string file, string[][] words) => new(
        $"{file}: expected {Formats}"
        + (words is [["IP", "Virtual", "Server", ..], ..] ? "; this is the output of ipvsadm -L, run ipvsadm -S -n instead" : ""));
}
