using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using static GaleLb.Bpf.Tests.Support.CookieRig;
using static GaleLb.Bpf.Tests.Support.PacketBuilder;

namespace GaleLb.Bpf.Tests.Cookies;

/// <summary>Which acknowledgements open a flow, and the secrets that decide about that.</summary>
public sealed class CookieCheckTests(PacketRig rig) : IClassFixture<PacketRig>
{
    private const int PeriodMs = 1 << GaleFloodLimit.CookiePeriodShift;

    private int _clients;

    /// <summary>By the coarse clock, which the programs read too.</summary>
    private static uint Period => (uint)Environment.TickCount64 / PeriodMs;

    private GaleCookieSecret[] Secrets => [.. (ReadOnlySpan<GaleCookieSecret>)rig.Floods.Value.Secrets];

    [Fact]
    public void SipHash_ExampleOfItsPaper_HasThePublishedValue() => CookieModel
        .SipHash(new() { Low = 0x0706050403020100, High = 0x0f0e0d0c0b0a0908 }, [.. Enumerable.Range(0, 15).Select(n => (byte)n)])
        .Should().Be(0xa129ca6149be45e5);

    /// <summary>So 32 acknowledgement numbers are valid: 16 sets of options in each of two periods.</summary>
    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Ack_WithCookiesOfSeveralPeriods_OpensAFlowOnlyForThisAndTheLastOne(bool ipv4)
    {
        Begin();
        uint period;
        List<int> valid;
        do
        {
            (period, valid) = (Period, []);
            Next(ipv4).GetCookie();
            for (int age = -2; age <= 5; age++)
                valid.AddRange(Enumerable.Range(0, 16).Where(options => Opens(period - (uint)age, (uint)options)).Select(_ => age));
        }
        while (period != ((uint)Environment.TickCount64 + 20) / PeriodMs);

        valid.Should().Equal([.. Enumerable.Repeat(0, 16), .. Enumerable.Repeat(1, 16)]);

        bool Opens(uint at, uint options)
        {
            CookieRig client = Next(ipv4);
            uint cookie = CookieModel.Make(Secrets[at % GaleFloodLimit.CookieSecrets], at, client.Client, client.Vip, First, options);
            return client.FromClient(Ack, First, cookie + 1)!.TcpFlags == Syn;
        }
    }

    [RootFact]
    public void Ack_WithOneWrongBitOrFromAnotherClient_OpensNoFlow()
    {
        Begin();
        CookieRig client = Next(ipv4: true);
        client.GetCookie();

        // With bit 4, the numbers may be those of the client's probe of its window, which is only answered.
        for (int bit = 0; bit < 32; bit++)
            client.FromClient(Ack, First, (client.Cookie ^ (1u << bit)) + 1)!.TcpFlags.Should().BeOneOf(Rst, bit == 4 ? Ack : Rst);
        client.FromClient(Ack, First + 1, client.Cookie + 1)!.TcpFlags.Should().Be(Rst);
        Next(ipv4: true).FromClient(Ack, First, client.Cookie + 1)!.TcpFlags.Should().Be(Rst);

        rig.Floods.ReadCounts(Service).Accepted.Should().Be(0);
        client.Acknowledge()!.TcpFlags.Should().Be(Syn);
    }

    [RootFact]
    public void Ack_WithAValidCookieLongAfterTheLastOneWasSent_IsReset()
    {
        Begin();
        CookieRig client = Next(ipv4: true);
        client.GetCookie();

        Flood(rig).SentMs -= (2 * PeriodMs) + 1_100;

        client.Acknowledge()!.TcpFlags.Should().Be(Rst);
        Flood(rig).SentMs.Should().Be(0, "the time stamp must not wrap around");
        client.Acknowledge()!.TcpFlags.Should().Be(Rst);
    }

    [RootFact]
    public void RenewSecrets_InEachPeriod_ReplacesOnlyOneThatIsNotInUse()
    {
        Begin();
        Secrets.Should().OnlyHaveUniqueItems().And.NotContain(default(GaleCookieSecret));
        uint start = (MonotonicClock.Milliseconds(TimeProvider.System) / PeriodMs) + 10;

        for (uint period = start; period < start + 8; period++)
        {
            GaleCookieSecret[] before = Secrets;
            rig.Floods.RenewSecrets(period * PeriodMs);
            GaleCookieSecret[] after = Secrets;
            rig.Floods.RenewSecrets((period * PeriodMs) + 5_000);

            Enumerable.Range(0, 4).Where(n => before[n] != after[n]).Should().Equal((int)((period + 2) % 4));
            Secrets.Should().Equal(after);
        }
    }

    private void Begin()
    {
        World.SetUp(rig, 1, _ => 0);
        Enable(rig);
    }

    private CookieRig Next(bool ipv4) => new(rig, World.Client(ipv4, _clients++));
}
