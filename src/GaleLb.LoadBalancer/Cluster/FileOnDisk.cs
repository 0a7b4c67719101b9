using GaleLb.Configuration;
using GaleLb.Configuration.Options;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>
/// This replica's configuration file as it is now. Only <see cref="FileReloader"/> reads it again, and any thread may use its options.
/// </summary>
internal sealed class FileOnDisk(string path, LoadBalancerOptions started)
{
    private (DateTime, long)? _stamp;

    public string Path => path;

    /// <summary>The last valid content.</summary>
    public LoadBalancerOptions Options { get; private set; } = started;

    public ClusterSettings Settings { get; private set; } = started.ToClusterSettings();

    /// <summary>What is wrong with the present content.</summary>
    public IReadOnlyList<ConfigurationMessage> Errors { get; private set; } = [];

    public IReadOnlyList<ConfigurationMessage> Warnings { get; private set; } = [];

    /// <summary>Whether the file has changed since it was read. A pipe, and a file that is missing or empty, have not.</summary>
    public bool HasChanged => Stamp() is { } stamp && stamp != _stamp;

    /// <summary>Also rejects what the state machine would reject: with such settings no cluster could be bootstrapped.</summary>
    public static ConfigurationResult<LoadBalancerOptions> Load(string file)
    {
        ConfigurationResult<LoadBalancerOptions> result = ConfigurationFile.LoadLoadBalancer(file);
        return result.Options?.ToClusterSettings().Check(mayNameOthers: true) is { } wrong
            ? result with { Options = null, Errors = [new ConfigurationMessage(file, null, wrong.Field, wrong.Message)] }
            : result;
    }

    public void Read()
    {
        _stamp = Stamp();
        ConfigurationResult<LoadBalancerOptions> result = _stamp is null
            ? new(null, [new ConfigurationMessage(path, null, "", "is missing, empty or a pipe; expected a configuration file")], [])
            : Load(path);
        (Errors, Warnings) = (result.Errors, result.Warnings);
        if (result.Options is { } options)
            (Options, Settings) = (options, options.ToClusterSettings());
    }

    private (DateTime, long)? Stamp()
    {
        try
        {
            FileInfo named = new(path), file = named.ResolveLinkTarget(returnFinalTarget: true) as FileInfo ?? named;
            return file is { Exists: true, Length: > 0 } ? (file.LastWriteTimeUtc, file.Length) : null;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
