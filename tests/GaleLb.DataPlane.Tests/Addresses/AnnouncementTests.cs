using System.Net;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Layout;

namespace GaleLb.DataPlane.Tests.Addresses;

public sealed class AnnouncementTests
{
    private static readonly MacAddress Mac = new(2, 0, 0, 0, 0, 7);

    [Fact]
    public void Frame_OfIPv4_IsAGratuitousArpRequest() =>
        Convert.ToHexStringLower(Announcement.Frame(IPAddress.Parse("203.0.113.10"), Mac)).Should().Be(
            "ffffffffffff" + "020000000007" + "0806" + "0001" + "0800" + "06" + "04" + "0001"
            + "020000000007" + "cb00710a" + "000000000000" + "cb00710a");

    [Fact]
    public void Frame_OfIPv6_IsAnAdvertisementThatOverridesWithAValidChecksum()
    {
        byte[] frame = Announcement.Frame(IPAddress.Parse("2001:db8::10"), Mac);

        Convert.ToHexStringLower(frame).Should().Match(
            "333300000001" + "020000000007" + "86dd" + "60000000" + "0020" + "3a" + "ff"
            + "20010db8000000000000000000000010" + "ff020000000000000000000000000001"
            + "8800????" + "20000000" + "20010db8000000000000000000000010" + "0201020000000007");
        // The ones' complement sum over pseudo header and message, checksum included, is all ones (RFC 1071).
        uint sum = 32 + 58;
        for (int i = 22; i < frame.Length; i += 2)
            sum += (uint)((frame[i] << 8) | frame[i + 1]);
        while (sum > 0xFFFF)
            sum = (sum & 0xFFFF) + (sum >> 16);
        sum.Should().Be(0xFFFF);
    }

    [Fact]
    public void IsDue_AfterTheAddressArrived_IsFourTimesInASecondAndThenEveryTen()
    {
        AnnouncementSchedule schedule = new(TimeSpan.Zero);
        List<int> sent = [];
        for (int ms = 0; ms <= 21_100; ms += 10)
        {
            if (schedule.IsDue(TimeSpan.FromMilliseconds(ms), isClaimed: false))
                sent.Add(ms);
        }

        sent.Should().Equal(0, 50, 550, 1050, 5_000, 15_000);
    }

    [Fact]
    public void IsDue_AnotherMachineClaimsTheAddress_AnswersOnceASecondAtMost()
    {
        AnnouncementSchedule schedule = new(TimeSpan.Zero);
        for (int ms = 0; ms <= 2_000; ms += 50)
            schedule.IsDue(TimeSpan.FromMilliseconds(ms), isClaimed: false);

        schedule.IsDue(TimeSpan.FromMilliseconds(2_100), isClaimed: true).Should().BeTrue();
        schedule.IsDue(TimeSpan.FromMilliseconds(2_150), isClaimed: true).Should().BeFalse();
        schedule.IsDue(TimeSpan.FromMilliseconds(3_100), isClaimed: false).Should().BeTrue("the second claim has no answer yet");
    }
}
