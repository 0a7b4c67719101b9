using GaleLb.DataPlane.Probes;
using GaleLb.LoadBalancer.Paths;

namespace GaleLb.LoadBalancer.Tests.Paths;

public sealed class PathTrafficTests
{
    /// <param name="rounds">One letter for 2 s: clients are (r)efused, (s)ucceed or are (u)nanswered, or failures are (f)orgotten.</param>
    [Theory]
    [InlineData("r.r..r", true)]
    [InlineData("r....r", false)]
    [InlineData("rrrrr", false)]
    [InlineData("rrrrru", false)]
    [InlineData("rrrrrr....", true)]
    [InlineData("rrrrrr.....", false)]
    [InlineData("rrrsrrr", false)]
    [InlineData("srrrrrr", true)]
    [InlineData("rrrrrrf", false)]
    [InlineData("rrrrrrfr", false)]
    public void RefusesAll_AfterRounds_NeedsRefusalsThatLastAndAreRecent(string rounds, bool expected)
    {
        PathTraffic traffic = new(isUdp: false);
        TimeSpan now = TimeSpan.Zero;

        foreach (char round in rounds)
        {
            now += PathWatcher.Interval;
            Handshakes counts = round switch
            {
                'r' => new(Begun: 1, Refused: 1),
                's' => new(Begun: 1, Completed: 1),
                'u' => new(Begun: 1),
                _ => default,
            };
            traffic.Add(counts, client: null, packets: null, now);
            if (round == 'f')
                traffic.ForgetFailures(now);
        }

        PathTraffic.RefusesAll([traffic], now).Should().Be(expected);
    }
}
