using System.Net;
using System.Net.NetworkInformation;
using System.Reflection;
using Xunit.Sdk;

namespace GaleLb;

/// <summary>A test that needs the address ::1. It is skipped without it, as in many containers.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class IPv6FactAttribute : FactAttribute
{
    private static readonly bool HasLoopback =
        IPGlobalProperties.GetIPGlobalProperties().GetUnicastAddresses().Any(own => own.Address.Equals(IPAddress.IPv6Loopback));

    public IPv6FactAttribute() => Skip = HasLoopback ? null : "they need IPv6, but this machine lacks the address ::1";
}

/// <summary>A row of a theory that is skipped like an <see cref="IPv6FactAttribute"/>.</summary>
[AttributeUsage(AttributeTargets.Method, AllowMultiple = true)]
public sealed class IPv6DataAttribute : DataAttribute
{
    public IPv6DataAttribute(params object[] values) => (Values, Skip) = (values, new IPv6FactAttribute().Skip);

    public object[] Values { get; }

    public override IEnumerable<object[]> GetData(MethodInfo testMethod) => [Values];
}
