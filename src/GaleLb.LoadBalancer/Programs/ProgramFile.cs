using System.Collections.Immutable;
using GaleLb.Checks;
using GaleLb.Configuration;
using GaleLb.Configuration.Options;

namespace GaleLb.LoadBalancer.Programs;

/// <summary>The programs in this machine's file. While the file is wrong or not trusted, the last ones stay. Thread-safe.</summary>
internal sealed class ProgramFile(string path, ILogger log)
{
    private readonly Lock _gate = new();
    private ImmutableArray<FloatingPrograms> _programs = [];
    private string? _reload, _fault;
    private (DateTime WrittenAt, long Length)? _stampAtRead;

    /// <summary>Why some programs are those of an earlier version of the file; null if none are.</summary>
    public string? Fault => Volatile.Read(ref _fault) is { } fault ? $"the former programs stay only until a restart: {fault}" : null;

    /// <param name="reload">See <see cref="ProgramRequest.Reload"/>.</param>
    public void Follow(string reload)
    {
        lock (_gate)
        {
            if (reload != _reload)
                Read();
            _reload = reload;
        }
    }

    public FloatingPrograms? Find(string name)
    {
        lock (_gate)
            return _programs.FirstOrDefault(programs => programs.Name == name);
    }

    /// <summary>Returns why the programs of a section cannot run; null if they can.</summary>
    public string? FindFault(string name)
    {
        if (Find(name) is { } programs)
            return programs.Paths.Select(FindFaultOfProgram).FirstOrDefault(fault => fault is not null);
        lock (_gate)
        {
            return ReadStamp() == _stampAtRead
                ? $"{_fault ?? $"{path} names no programs for this section; add them"}, and then reload gale-lb"
                : $"{path} has changed since its programs were read; reload gale-lb";
        }
    }

    /// <summary>Whether on_hold and on_release of a section are known and trusted, whatever is wrong with its exec.</summary>
    public bool CanHold(string name) =>
        Find(name) is { } programs && (programs with { Exec = [] }).Paths.All(program => FindFaultOfProgram(program) is null);

    /// <summary>Returns why a program is missing or not trusted; null if it is neither.</summary>
    public static string? FindFaultOfPath(string program) =>
        TrustedPath.FindFault(program) is { } fault ? CheckProgram.HideArguments(fault, program) : null;

    public static string? FindFaultOfProgram(string program) => FindFaultOfPath(program)
        ?? (Runtime.FileStatus.Of(program).Permissions.HasFlag(UnixFileMode.UserExecute) ? null : $"{program} is not executable");

    /// <summary>An export in place of the file says that a section has programs, but lacks them.</summary>
    private string? Take(LoadBalancerOptions options)
    {
        IEnumerable<string> expected = options.Floating.Where(one => one.HasPrograms).Select(one => one.Name);
        string[] lacking = [.. expected.Except(options.Programs.Select(one => one.Name))];
        _programs = [.. options.Programs, .. _programs.Where(former => lacking.Contains(former.Name))];
        return lacking is [var name, ..] ? $"{path} names no programs for {name}; add them" : null;
    }

    /// <summary>Returns what changes with the content of the file; null if there is no file, which <see cref="Read"/> reports.</summary>
    private (DateTime WrittenAt, long Length)? ReadStamp()
    {
        try
        {
            FileInfo file = new(File.ResolveLinkTarget(Path.GetFullPath(path), returnFinalTarget: true)?.FullName ?? path);
            return (file.LastWriteTimeUtc, file.Length);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private void Read()
    {
        _stampAtRead = ReadStamp();
        _fault = TrustedPath.FindFault(path);
        if (_fault is null)
        {
            ConfigurationResult<LoadBalancerOptions> result = ConfigurationFile.LoadLoadBalancer(path);
            _fault = result.Options is { } options ? Take(options) : result.Errors[0].WithoutValues().ToString();
        }

        if (_fault is not null)
            log.LogWarning("The former programs stay: {Reason}", _fault);
    }
}
