using GaleLb.Configuration.Schema;
using GaleLb.State.Services;

namespace GaleLb.Configuration.Loading;

/// <summary>A service with the section and keys where it was defined, for error messages.</summary>
internal sealed record ServiceSection(
    ServiceDefinition Options, SectionValues Section, ConfigurationKey PortKey, ConfigurationKey AddressesKey,
    ConfigurationKey ForwardingKey);
