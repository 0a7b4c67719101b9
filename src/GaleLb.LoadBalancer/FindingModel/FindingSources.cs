namespace GaleLb.LoadBalancer.FindingModel;

/// <summary>The parts of a replica that know what is wrong with them. Each module adds its own while it is built.</summary>
internal sealed class FindingSources
{
    private readonly List<Func<IEnumerable<Finding>>> _all = [];
    private readonly List<Func<IEnumerable<Finding>>> _ofWarnings = [];

    public IReadOnlyList<Func<IEnumerable<Finding>>> All => _all;

    /// <summary>Adds a source. The board calls it each second, and it returns the findings that hold then.</summary>
    public void Add(Func<IEnumerable<Finding>> source) => _all.Add(source);

    /// <summary>Adds a source that each status also asks for its field warnings. It must be thread-safe.</summary>
    public void AddWarnings(Func<IEnumerable<Finding>> source)
    {
        _all.Add(source);
        _ofWarnings.Add(source);
    }

    /// <summary>Asks the sources of warnings now. The worst findings come first.</summary>
    public IEnumerable<Finding> ReadWarnings() =>
        _ofWarnings.SelectMany(source => source()).OrderByDescending(finding => finding.Severity);
}
