using GaleLb.Import.Haproxy;
using GaleLb.Import.Ipvs;
using GaleLb.Import.Keepalived;
using GaleLb.Import.MetalLb;
using GaleLb.Import.Nginx;

namespace GaleLb.Import;

/// <summary>Recognizes the format of each file. The files of one format are read as one configuration.</summary>
internal sealed class ImportReader(ImportSource source, ImportedSetup setup)
{
    public const string Formats = "keepalived.conf, haproxy.cfg, nginx.conf or the output of ipvsadm -S -n, or the objects of MetalLB";

    private readonly List<HaproxySection> _haproxy = [];
    private readonly List<Statement> _manifests = [], _nginx = [];

    /// <param name="paths">Files, directories, or a dash for standard input.</param>
    public void Read(string[] paths)
    {
        foreach (string path in paths)
        {
            bool isDirectory = path != ImportSource.StandardInput && Directory.Exists(path);
            foreach (string file in isDirectory ? source.List(path, paths).Where(file => !source.HasRead(file)) : [path])
                ReadFile(ImportSource.NameOf(file), source.ReadLines(file), isPart: isDirectory || paths.Length > 1, isDirectory);
        }

        KeepalivedImport.Read(setup.Keepalived, setup);
        NginxImport.Read(_nginx, setup);
        HaproxyImport.Read(_haproxy, setup);
        new MetalLbImport(setup).Read(_manifests);
    }

    private void ReadFile(string file, string[] lines, bool isPart, bool isOfDirectory)
    {
        IEnumerable<string[]> withComments = lines.Select(line => line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries));
        string[][] words = [.. withComments.Select(line => line.TakeWhile(word => word[0] != '#').ToArray())
            .Where(line => line.Length > 0 && line[0][0] != '!')];
        if (NginxDump.Parse(lines) is { } dump && (dump.HasIncludes || words.Any(IsOfNginx)))
            _nginx.Add(NginxReader.Read(dump.MainFile, dump.LinesOf(dump.MainFile), source, setup, dump));
        else if (ManifestReader.Recognizes(words))
            _manifests.AddRange(ManifestReader.Read(file, lines));
        else if (words.Any(IpvsadmScript.Recognizes))
            IpvsadmImport.Read(file, lines, setup);
        else if (words.Any(IsOfNginx))
            _nginx.Add(NginxReader.Read(file, lines, source, setup));
        else if (words.Any(line => HaproxySection.Keywords.Contains(line[0]) && !HasSemicolon(line)))
            HaproxySection.Read(file, lines, _haproxy, setup);
        else if (words.Any(IsOfKeepalived))
            setup.Keepalived.Children.AddRange(KeepalivedReader.Read(file, lines, source, setup).Children);
        else if (isPart && words.Any(HasSemicolon))
            _nginx.Add(NginxReader.Read(file, lines, source, setup));
        else if (!isOfDirectory)
            throw new ImportException($"{file}: {Expected(words)}");
        else if (words.Length > 0)
            setup.Block(new(file, 0), $"this file was left out: {Expected(words)}");
    }

    private static bool HasSemicolon(string[] line) => line.Any(word => word.TrimEnd('}').EndsWith(';'));

    private static bool IsOfNginx(string[] line) => line[0].Split('{')[0] switch
    {
        "stream" or "upstream" or "proxy_pass" or "events" or "worker_processes" => true,
        "include" => HasSemicolon(line),
        _ => HasSemicolon(line) && line.Any(word => word.Split('{', ';')[^1] == "proxy_pass"),
    };

    private static bool IsOfKeepalived(string[] line) => line[0].TrimEnd('{') is "virtual_server" or "virtual_server_group"
        or "vrrp_instance" or "vrrp_script" or "vrrp_track_process" or "vrrp_sync_group" or "global_defs" or "include";

    private static string Expected(string[][] words) => $"expected {Formats}" + words switch
    {
        [] => "; it has no settings",
        [["IP", "Virtual", "Server", ..], ..] => "; this is the output of ipvsadm -L, run ipvsadm -S -n instead",
        [["nginx:", ..], ..] => "; these are only messages of nginx, run nginx -T with a valid configuration",
        _ => "",
    };
}
