// Compiles the Jenkinsfile in the first argument, and runs its sh steps one after the other, with the variables that it sets.
// This process's variables stand for those of the build, and for its parameters. It checks no rule of a declarative pipeline.
import org.codehaus.groovy.control.CompilerConfiguration

abstract class Jenkinsfile extends Script {
    final Map<String, String> env = System.getenv()
    final Map<String, String> params = System.getenv()
    final String any = 'any'
    final String none = 'none'

    void sh(String command) {
        ProcessBuilder step = new ProcessBuilder('sh', '-xec', command).inheritIO()
        // The assignments in the block "environment" have gone to the script's binding.
        binding.variables.each { name, value -> step.environment().put(name, value.toString()) }
        assert step.start().waitFor() == 0 : command
    }

    // Every other directive only runs its block, if it has one.
    Object methodMissing(String name, Object arguments) {
        arguments.findAll { it instanceof Closure }.each { it.call() }
    }
}

CompilerConfiguration configuration = new CompilerConfiguration(scriptBaseClass: Jenkinsfile.name)
new GroovyShell(Jenkinsfile.classLoader, new Binding(), configuration).evaluate(new File(args[0]).text)
