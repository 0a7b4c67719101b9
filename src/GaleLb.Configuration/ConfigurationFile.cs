using GaleLb.Configuration.Loading;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Schema;
using GaleLb.Configuration.Toml;
using GaleLb.Configuration.Writing;
using GaleLb.Platform;

namespace GaleLb.Configuration;

/// <summary>Loads and checks configuration files. The checks do not depend on the machine.</summary>
public static class ConfigurationFile
{
    /// <summary>
    /// The maximum size of a configuration file. A larger file was probably given by mistake, and reading it would take seconds.
    /// </summary>
    public const int BytesMax = 1024 * 1024;

    /// <summary>The maximum size of a file that is applied. It holds the export of the largest definitions of one owner.</summary>
    public const int AppliedBytesMax = 64 * 1024 * 1024;

    /// <summary>Reads gale-lb's file. Never throws because of the file or its content: the result contains the errors.</summary>
    public static ConfigurationResult<LoadBalancerOptions> LoadLoadBalancer(string path) => LoadLoadBalancer(path, out _);

    /// <summary>Like <see cref="LoadLoadBalancer(string)"/>, and returns the content, which a pipe provides only once.</summary>
    /// <param name="content">The bytes that were read; empty on failure.</param>
    public static ConfigurationResult<LoadBalancerOptions> LoadLoadBalancer(string path, out byte[] content) =>
        Load(path, WhereToFind("/etc/gale-lb/lb.toml", "lb.toml"), LoadBalancerReader.Read, out content);

    /// <summary>Reads a file that is to be applied, without checking its content. Returns why it cannot be read; null if it can.</summary>
    public static ConfigurationMessage? LoadApplied(string path, out byte[] content) =>
        LoadBytes(path, AppliedBytesMax, ifMissing: "", out content);

    /// <summary>Reads gale-node's file. Never throws because of the file or its content: the result contains the errors.</summary>
    public static ConfigurationResult<NodeOptions> LoadNode(string path) =>
        Load(path, WhereToFind("/etc/gale-node/node.toml", "node.toml"), NodeReader.Read, out _);

    /// <summary>Reads gale-kube's file. Never throws because of the file or its content: the result contains the errors.</summary>
    public static ConfigurationResult<KubeOptions> LoadKube(string path) =>
        Load(path, WhereToFind("/etc/gale-kube/example.toml", "kube.toml"), (root, report) => KubeReader.Read(root, report, path), out _);

    /// <summary>Checks the content of gale-kube's file as if it were at <paramref name="path"/>.</summary>
    public static ConfigurationResult<KubeOptions> ReadKube(string path, ReadOnlySpan<byte> utf8) =>
        Read(path, utf8, (root, report) => KubeReader.Read(root, report, path));

    /// <summary>Checks the content of gale-lb's file. Messages refer to the file as <paramref name="name"/>.</summary>
    public static ConfigurationResult<LoadBalancerOptions> ReadLoadBalancer(string name, ReadOnlySpan<byte> utf8) =>
        Read(name, utf8, LoadBalancerReader.Read);

    /// <summary>
    /// Checks a file that is to be applied to a running cluster. It is a whole lb.toml, or has only the sections that replicas share.
    /// </summary>
    /// <param name="replica">Provides the other sections.</param>
    /// <param name="isOfGroup">Whether the file may have services and nodes only.</param>
    public static ConfigurationResult<LoadBalancerOptions> ReadSettings(
        string name, ReadOnlySpan<byte> utf8, LoadBalancerOptions replica, bool isOfGroup = false)
    {
        ConfigurationResult<LoadBalancerOptions> result =
            Read(name, utf8, (root, report) => SettingsReader.Read(root, report, replica, isOfGroup), new EarlyCheck().Run);
        // Only the shared sections are applied.
        return result with
        {
            Warnings = result.Warnings.RemoveAll(w => OwnSections.All.Any(s => w.Key.StartsWith(s.Name, StringComparison.Ordinal))),
        };
    }

    /// <summary>Checks the content of gale-node's file. Messages refer to the file as <paramref name="name"/>.</summary>
    public static ConfigurationResult<NodeOptions> ReadNode(string name, ReadOnlySpan<byte> utf8) => Read(name, utf8, NodeReader.Read);

    private static string WhereToFind(string installed, string sample) =>
        $" (--config FILE). The package installs {installed}, and the sources have the sample configs/{sample}";

    private static ConfigurationResult<T> Load<T>(
        string path, string ifMissing, Func<TomlTable, ConfigurationReport, T?> reader, out byte[] content)
        where T : class =>
        LoadBytes(path, BytesMax, ifMissing, out content) is { } unreadable ? new(null, [unreadable], []) : Read(path, content, reader);

    private static ConfigurationMessage? LoadBytes(string path, int bytesMax, string ifMissing, out byte[] content)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        content = [];
        try
        {
            if (LimitedFile.TryRead(path, bytesMax) is not { } bytes)
            {
                return Unreadable($"is larger than {bytesMax >> 20} MiB; expected a configuration file");
            }

            content = bytes;
            return null;
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return Unreadable($"no such file; expected a configuration file{ifMissing}");
        }
        catch (UnauthorizedAccessException)
        {
            return Unreadable(Directory.Exists(path)
                ? "is a directory; expected a configuration file"
                : $"cannot be read, permission denied. {AccessAdvice.Remedy}");
        }
        catch (IOException e)
        {
            return Unreadable($"cannot be read: {e.Message}");
        }

        ConfigurationMessage Unreadable(string detail) => new(path, null, "", detail);
    }

    private static ConfigurationResult<T> Read<T>(
        string name, ReadOnlySpan<byte> utf8, Func<TomlTable, ConfigurationReport, T?> reader, Action<TomlTable>? betweenParts = null)
        where T : class
    {
        TomlTable root;
        try
        {
            root = betweenParts is null ? TomlReader.Read(utf8) : TomlReader.ReadInParts(utf8, betweenParts);
        }
        catch (TomlException e)
        {
            return Refused<T>(name, e.Position, DeclaredNames.Within(e.Key), e.Detail);
        }

        ConfigurationReport report = new(name);
        T? options = reader(root, report);
        return new ConfigurationResult<T>(options, report.Errors, report.Warnings);
    }

    private static ConfigurationResult<T> Refused<T>(string name, TomlPosition? position, string key, string detail)
        where T : class =>
        new(null, [new ConfigurationMessage(name, position, key, detail)], []);
}
