namespace GaleLb.Architecture.Tests.Projects;

public sealed class ReferenceTests
{
    public static TheoryData<string> ProjectPaths => [.. ProjectFile.All().Select(project => project.Path)];

    [Theory]
    [MemberData(nameof(ProjectPaths))]
    public void References_OfEachProject_PointTowardThePureOnes(string path) =>
        ReferenceRules.Violations(ProjectFile.Parse(path, Repository.Read(path))).Should().BeEmpty();

    [Theory]
    [MemberData(nameof(ProjectPaths))]
    public void Solution_HoldsEachProject_SoThatItIsBuiltAndTested(string path) =>
        Repository.Read("GaleLb.sln").Replace('\\', '/').Should().Contain($"\"{path}\"");

    [Theory]
    [InlineData("GaleLb.Cli", "GaleLb.Consensus", "GaleLb.Cli may not refer to GaleLb.Consensus")]
    [InlineData("GaleLb.State", "GaleLb.Storage", "GaleLb.State may not refer to GaleLb.Storage")]
    [InlineData("GaleLb.Rpc", "GaleLb.DataPlane", "GaleLb.Rpc may not refer to GaleLb.DataPlane")]
    [InlineData("GaleLb.Configuration", "GaleLb.Storage", "GaleLb.Configuration may not refer to GaleLb.Storage")]
    [InlineData("GaleLb.Storage", "GaleLb.Rpc", "GaleLb.Storage may not refer to GaleLb.Rpc")]
    [InlineData("GaleLb.Cli", "GaleLb.Node", "GaleLb.Cli may not refer to GaleLb.Node")]
    [InlineData("GaleLb.Stray", "GaleLb.State", "GaleLb.Stray has no place in the reference rules")]
    public void Violations_PlantedReference_IsNamed(string project, string reference, string violation) =>
        ReferenceRules.Violations(Planted(project, $"<ProjectReference Include=\"../{reference}/{reference}.csproj\" />"))
            .Should().Equal(violation);

    [Theory]
    [InlineData("GaleLb.State", "Google.Protobuf", "GaleLb.State is pure and may not use the package Google.Protobuf")]
    [InlineData("GaleLb.Storage", "Google.Protobuf", "GaleLb.Storage may not use the package Google.Protobuf: only GaleLb.Rpc does")]
    public void Violations_PlantedPackage_IsNamed(string project, string package, string violation) =>
        ReferenceRules.Violations(Planted(project, $"<PackageReference Include=\"{package}\" />")).Should().Equal(violation);

    private static ProjectFile Planted(string project, string item) =>
        ProjectFile.Parse($"src/{project}/{project}.csproj", $"<Project><ItemGroup>{item}</ItemGroup></Project>");
}
