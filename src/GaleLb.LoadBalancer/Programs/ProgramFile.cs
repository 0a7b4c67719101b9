using System.Collections.Immutable;
using GaleLb.Configuration;
using GaleLb.Configuration.Options;

namespace GaleLb.LoadBalancer.Programs;

/// <summary>The programs in this machine's file. While the file is wrong or not trusted, the last ones stay. Thread-safe.</summary>
internal sealed class ProgramFile(string path, ILogger log)
{
    private readonly Lock _gate = new();
    private ImmutableArray<FloatingPrograms> _programs = [];
    private string? _reload, _fault;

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
            return $"{_fault ?? $"{path} names no programs for this section; add them"}, and then reload gale-lb";
    }

    private static string? FindFaultOfProgram(string program) => TrustedPath.FindFault(program)
        ?? (Runtime.FileStatus.Of(program).Permissions.HasFlag(UnixFileMode.UserExecute) ? null : $"{program} is not executable");

    private void Read()
    {
        _fault = TrustedPath.FindFault(path);
        if (_fault is null)
        {
            ConfigurationResult<LoadBalancerOptions> result = ConfigurationFile.LoadLoadBalancer(path);
            _programs = result.Options?.Programs ?? _programs;
            _fault = result.Errors is [var first, ..] ? first.ToString() : null;
        }

        if (_fault is not null)
            log.LogWarning("No programs are taken from the file: {Reason}", _fault);
    }
}
