namespace GaleLb.Bench.Raft;

/// <summary>All systems under test. They use different ports, and keep running between their turns.</summary>
internal sealed class Contenders(Site site, TimeSpan election) : IDisposable
{
    private readonly Contender[] _all = [.. Contender.All(site, election)];

    public async Task FoundAsync()
    {
        foreach (Contender contender in _all)
            await contender.FoundAsync();
    }

    /// <summary>Returns the order of one round, which is random for the reason given in bench/rounds.py.</summary>
    public IEnumerable<Contender> InTurn() => _all.Shuffle();

    public void Dispose()
    {
        foreach (Contender contender in _all)
            contender.Dispose();
    }
}
